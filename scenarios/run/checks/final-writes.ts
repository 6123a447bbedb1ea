/*
 * The check `final-writes`. `progress` needs only one write, mostly of a new key, so it misses a lock that a crash has left
 * on an old key. This check repeats the kinds of writes of a run on its keys. It makes one call at a time, so no conflict
 * explains an error. The history is complete by then, so these writes hide no loss.
 */
import type { Violation } from "../../check/verdict.ts";
import { identityOf } from "../../history/logs/identity.ts";
import { operationKind } from "../../verdict/run-tally.ts";
import type { Untested } from "../../verdict/untested.ts";
import { askAgainMs, type FinalWrite, type WriteError } from "../audited.ts";
import { doubtOfError } from "../excuses/allowed-errors.ts";
import { shortened } from "../logs/crash-log.ts";
import { sleep, type Work } from "../work.ts";
import { type Conclusion, conclusionOf, notTested } from "./conclusion.ts";
import type { CheckedRun, Means, NodeCheck, Observer, RunEnd } from "./row.ts";

/** The check ends with the first write that stays refused, because each one costs the whole time limit. */
export const finalWrites: NodeCheck<"writer"> = {
  name: "final-writes",
  meaning: "After all faults have ended, each kind of write works again, also on the keys that the run has used.",
  needs: ["writer"],
  legalIf: "the server may refuse that call for ever",
  begin: (world) => new FinalWrites(world),
};

/** The lock of a client that has gone may outlast the recovery time by this much. */
const lockExpiryMs = 60_000;
const pauseMsMax = 2_000;
const lack = "the run had no write beside a fault, or did not end with a cluster whose nodes all serve";

type World = CheckedRun & Pick<Means, "writer">;

class FinalWrites implements Observer {
  readonly #world: World;
  #conclusion = notTested(lack);

  constructor(world: World) {
    this.#world = world;
  }

  conclude(): Conclusion {
    return this.#conclusion;
  }

  *afterPlan({ history }: RunEnd): Work {
    const { writer, boundMs, nowMs } = this.#world;
    const [writes, limitMs] = [writer.writesAfter(history), boundMs + lockExpiryMs];
    for (const [position, write] of writes.entries()) {
      const [error, ...others] = yield* this.#lastErrorsOf(write, limitMs);
      if (!this.#canJudge()) return;
      if (error === undefined) continue;
      const violation = { ...violationOf(write, [error, ...others], limitMs), atMs: nowMs() };
      this.#conclusion = { type: "violated", judged: position + 1, violations: [violation] };
      return;
    }
    const evidence = `these writes worked after the faults: ${[...new Set(writes.map(({ name }) => name))].join(", ")}`;
    const gaps = writes.length === 0 ? [] : (yield* writer.failingOperations(history)).map(doubtOfOperation);
    this.#conclusion = { ...conclusionOf({ violations: [], judged: writes.length, evidence, lack }), gaps };
  }

  #canJudge(): boolean {
    return this.#world.writer.isWhole() && this.#world.isInterrupted?.() !== true;
  }

  *#lastErrorsOf(write: FinalWrite, limitMs: number): Work<readonly WriteError[]> {
    const { nowMs, later } = this.#world;
    for (const sinceMs = nowMs(); ; yield* sleep(later, Math.min(pauseMsMax, askAgainMs + nowMs() - sinceMs))) {
      const isLast = nowMs() >= sinceMs + limitMs;
      const errors = yield* write.attempt();
      if (errors.length === 0 || isLast || !this.#canJudge()) return errors;
    }
  }
}

/** It is no violation, because a correct server may refuse an operation that has nothing to do. */
const doubtOfOperation = ({ name, message }: WriteError): Untested =>
  doubtOfError(operationKind(name), message, "it fails at each node after all faults have ended");

function violationOf(
  { key, node, valueBytes, calls }: FinalWrite,
  errors: readonly [WriteError, ...WriteError[]],
  limitMs: number,
): Violation {
  const [{ name, message }] = errors;
  const texts = errors
    .filter((error) => error === errors.find((it) => it.node === error.node || it.message === error.message))
    .map((it) => `at ${it.node}: ${shortened(it.message)}`);
  const call = `${name} of ${key === undefined ? "a new key" : `"${key}"`}${valueBytes ? ` with ${valueBytes} bytes` : ""}`;
  const failure = node ? `${node}, which accepts writes without faults, refused them` : `${call} failed at each node`;
  return {
    rule: "write-refused",
    text: `after the faults, ${failure} for ${limitMs} ms, although no other call ran; the error ${texts.join("; ")}`,
    calls,
    watches: [],
    identity: identityOf(message.replace(/[\w-]+/g, (word) => (word === key ? "KEY" : word))),
    isLate: true,
  };
}
