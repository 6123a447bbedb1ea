/*
 * The checkpoint at the end of a round: a write must succeed, and then each node must pass its reads and be ready.
 *
 * It has the time limits of the end of a run, and no verdict of its own. `majority` reports a failed write, and
 * `final-reads` or `conditions` a failed read. The run then drops its other rounds, because they could cure the harm.
 */
import type { Later } from "../later.ts";
import { askAgainMs } from "./audited.ts";
import type { Server } from "./server.ts";
import { sleep, type Work } from "./work.ts";

/** What a checkpoint needs of its run. */
export interface CheckpointWorld {
  readonly server: Pick<Server, "names" | "calledNames" | "audited">;
  /** The time limit of each step. */
  readonly limitMs: number;
  readonly nowMs: () => number;
  readonly later: Later;
  /** False for a node that need not answer, for example because its files are damaged. */
  readonly isAsked: (node: number) => boolean;
  /** Whether a crash ends the rounds, because its node will not serve again. */
  readonly hasCrashes: () => boolean;
  /** Makes some of the final reads. Returns whether all answers have caught up. */
  readonly read: () => Work<boolean>;
  /** Lets the checks act. Returns false if one of them has found the cluster stuck. */
  readonly audit: () => Work<boolean>;
}

/** Returns why the next round must not begin, or undefined if the cluster is healthy. */
export function* problemAtCheckpoint(world: CheckpointWorld): Work<string | undefined> {
  const problem = yield* whyNotServing(world);
  if (world.hasCrashes()) return "a node had crashed";
  return problem ?? ((yield* world.audit()) ? undefined : "a majority took no write");
}

function* whyNotServing(world: CheckpointWorld): Work<string | undefined> {
  const { audited, names, calledNames = names } = world.server;
  if (audited !== undefined && audited.whyNoWrite === undefined) {
    const writes = calledNames.map((name) => () => audited.writeAt(names.indexOf(name)));
    if (!(yield* succeeds(writes, world))) return "no write succeeded";
  }
  if (!(yield* world.read())) return "a node did not answer, or had not caught up";
  for (const [node, name] of names.entries()) {
    if (audited === undefined || !world.isAsked(node)) continue;
    if (!(yield* succeeds([() => audited.whyNotReady(node)], world))) return `${name} was not ready`;
  }
  return undefined;
}

/** Makes the attempts in turn, until one returns no error. Calls are costly, so the pauses grow. */
function* succeeds(attempts: readonly (() => Work<string | undefined>)[], world: CheckpointWorld): Work<boolean> {
  const { nowMs, later, limitMs, hasCrashes } = world;
  const sinceMs = nowMs();
  while (nowMs() < sinceMs + limitMs && !hasCrashes()) {
    for (const attempt of attempts) if ((yield* attempt()) === undefined) return true;
    yield* sleep(later, askAgainMs + ((nowMs() - sinceMs) >> 2));
  }
  return false;
}
