/*
 * The check `idle`. Without clients and after the healing, each node must become as quiet as the cluster was before the
 * plan. Otherwise it is in a loop, for example because it sends the same snapshot again and again. The check counts calls
 * and lines instead of bytes, because periodic work may grow with the data.
 */
import { type CheckResult, resultOf, type Violation } from "../../../../scenarios/check/verdict.ts";
import { shortened } from "../../../../scenarios/drive/logs/crash-log.ts";
import { sleep, type Work } from "../../../../scenarios/drive/work.ts";
import { identityOf } from "../../../../scenarios/log/identity.ts";
import { logLineOf } from "../../../../scenarios/log/lines.ts";
import type { Activity, GuestNode } from "../node.ts";
import type { Stage } from "../stage.ts";

export const idleCheck = "idle";

/** A node is busy if it exceeds this many times the busiest node of the calm cluster, and the slack. */
const factor = 3;
/** For each second. */
const slack: Activity = { writes: 30, lines: 1.5 };
/** After the plan, a node must be quiet for so many periods at once. A loop with longer pauses stays unseen. */
const quietPeriods = 2;
/** Work that a fault has left, such as a catch-up or a retry with a limit, ends within this time. */
const quietWithinMs = 60_000;

export class IdleAudit {
  readonly #stage: Pick<Stage, "timeline" | "network">;
  readonly #nodes: readonly GuestNode[];
  readonly #periodMs: number;
  #calm: Activity = { writes: 0, lines: 0 };
  #violations: Violation[] | undefined;

  constructor(stage: Pick<Stage, "timeline" | "network">, nodes: readonly GuestNode[], failoverMs: number) {
    this.#stage = stage;
    this.#nodes = nodes;
    this.#periodMs = Math.max(2_000, failoverMs);
  }

  /** Empty unless the run has ended with all nodes running. */
  get checks(): readonly CheckResult[] {
    const holds = "without clients, each node became as quiet as before the faults";
    return this.#violations === undefined ? [] : [resultOf(idleCheck, this.#violations, this.#nodes.length, holds)];
  }

  /** Call it before the first call of the plan. */
  *measureCalm(): Work {
    const all = [...(yield* this.#measure(this.#nodes, 1)).values()];
    this.#calm = {
      writes: Math.max(...all.map(({ writes }) => writes)),
      lines: Math.max(...all.map(({ lines }) => lines)),
    };
  }

  /** The peers of a node that is down or damaged may try to reach it for ever. */
  *examine(): Work {
    const { network, timeline } = this.#stage;
    const isWhole = (): boolean => this.#nodes.every(({ isRunning, times }) => isRunning && !times.isDamaged);
    network.shutOutClients();
    let busy: readonly (readonly [GuestNode, Activity])[] = this.#nodes.map((node) => [node, this.#calm]);
    for (const untilMs = timeline.nowMs + quietWithinMs; isWhole() && busy.length > 0 && timeline.nowMs < untilMs; ) {
      busy = [
        ...(yield* this.#measure(
          busy.map(([node]) => node),
          quietPeriods,
        )),
      ].filter(([, it]) => this.#exceeds(it, "writes") || this.#exceeds(it, "lines"));
    }
    network.admitClients();
    // The peers of a node in a loop answer it, so a node that logs is the better evidence.
    const logging = busy.filter(([, activity]) => this.#exceeds(activity, "lines"));
    if (isWhole()) this.#violations = (logging.length > 0 ? logging : busy).map((it) => this.#violationOf(...it));
  }

  #exceeds(activity: Activity, kind: keyof Activity): boolean {
    return activity[kind] > quietPeriods * (factor * this.#calm[kind] + (slack[kind] * this.#periodMs) / 1_000);
  }

  *#measure(nodes: readonly GuestNode[], periods: number): Work<Map<GuestNode, Activity>> {
    const before = nodes.map((node) => ({ node, ...node.activity }));
    yield* sleep(this.#stage.timeline.later, periods * this.#periodMs);
    return new Map(
      before.map(({ node, writes, lines }) => [
        node,
        { writes: node.activity.writes - writes, lines: node.activity.lines - lines },
      ]),
    );
  }

  #violationOf({ name, lines: log }: GuestNode, activity: Activity): Violation {
    const { writes, lines } = activity;
    const repeated = this.#exceeds(activity, "lines") ? commonestOf(log.slice(-lines)) : undefined;
    const counts = `${writes} writes to sockets and files and ${lines} log lines in ${quietPeriods * this.#periodMs} ms`;
    const calm = `before the faults, no node had more than ${this.#calm.writes} and ${this.#calm.lines} in ${this.#periodMs} ms`;
    const repeats = repeated === undefined ? "" : `; it repeats: ${shortened(repeated)}`;
    return {
      rule: "busy-loop",
      text: `${name} stays busy for ${quietWithinMs} ms without any client, with ${counts}; ${calm}${repeats}`,
      ...{ calls: [], watches: [], member: name },
      ...(repeated === undefined
        ? { identity: "without a log line", isVague: true }
        : { identity: identityOf(repeated) }),
    };
  }
}

/** Returns the message that occurs most often, apart from its numbers. A tie goes to the first in the alphabet. */
function commonestOf(lines: readonly string[]): string | undefined {
  const byForm = new Map<string, string[]>();
  for (const { message } of lines.map(logLineOf))
    byForm.set(identityOf(message), [...(byForm.get(identityOf(message)) ?? []), message]);
  const most = Math.max(...[...byForm.values()].map(({ length }) => length));
  // A period can begin or end in the middle of one turn of the loop.
  const [form = ""] = [...byForm].flatMap(([each, { length }]) => (length >= most - 1 ? each : [])).sort();
  return byForm.get(form)?.at(-1);
}
