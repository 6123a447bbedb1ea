/*
 * The check `majority`: connected nodes that no fault disturbs take writes, also before the healing. The audit writes
 * when they have had some time. While that fails, the next fault waits, because it could cure the cluster by chance.
 */
import { type CheckResult, resultOf, type Violation } from "../../check/verdict.ts";
import type { Outcome } from "../fault-effect.ts";
import { Signal, sleep, type Work, waitFor } from "../work.ts";
import { type AuditWorld, askAgainMs } from "./audited.ts";
import { calmNodesOf } from "./calm-nodes.ts";

export const majorityCheck = "majority";

export class MajorityAudit {
  readonly #world: AuditWorld;
  readonly #outcomes: () => readonly Outcome[];
  /** The number of faults that have begun, and of those that are still being made. */
  readonly #faults = { begun: 0, open: 0 };
  /** Set while the writes fail. */
  #stuck: Signal | undefined;
  #violation: Violation | undefined;
  #judged = 0;
  #isOver = false;

  constructor(world: AuditWorld, outcomes: () => readonly Outcome[]) {
    this.#world = world;
    this.#outcomes = outcomes;
  }

  /** Empty if it has had no occasion to write. */
  get checks(): readonly CheckResult[] {
    const holds = `connected nodes took a write in each of ${this.#judged} periods without a fault`;
    const violations = this.#violation === undefined ? [] : [this.#violation];
    return this.#judged === 0 ? [] : [resultOf(majorityCheck, violations, this.#judged, holds)];
  }

  /** Waits while the writes fail. Returns false if they have failed for the whole time limit. */
  *mayGoOn(): Work<boolean> {
    const stuck = this.#stuck;
    if (stuck !== undefined) yield* waitFor((done) => stuck.listen(done));
    return this.#violation === undefined;
  }

  /** Each fault and repair ends one period, and begins the next. */
  *around(making: Work): Work {
    const faults = this.#faults;
    faults.begun += 1;
    faults.open += 1;
    yield* making;
    faults.open -= 1;
    if (faults.open === 0) this.#world.launch(this.#audit(faults.begun));
  }

  /** The healing begins, after which the check `progress` takes over. */
  end(): void {
    this.#isOver = true;
  }

  *#audit(period: number): Work {
    const { server, machines, nowMs, later, boundMs } = this.#world;
    const sinceMs = nowMs();
    const goesOn = (): boolean => period === this.#faults.begun && !this.#isOver && this.#violation === undefined;
    yield* sleep(later, 2 * server.failoverMs);
    const nodes = goesOn() ? calmNodesOf(this.#outcomes(), this.#world) : [];
    const writers = server.writersAmong(nodes);
    if (writers.length === 0) return;
    const stuck = new Signal();
    // A stall or an operation may begin later than its turn, and a node may end because of an earlier fault.
    const isCalm = (): boolean => goesOn() && calmNodesOf(this.#outcomes(), this.#world).length === nodes.length;
    for (let turn = 0; isCalm(); turn++) {
      const error = yield* server.writeAt(machines.names.indexOf(writers[turn % writers.length] ?? ""));
      if (!isCalm()) break;
      if (error === undefined || nowMs() > sinceMs + boundMs) {
        this.#judged += 1;
        if (error !== undefined) this.#violation = violationOf(nodes, error, { sinceMs, ...this.#world });
        break;
      }
      if (turn + 1 < writers.length) continue;
      this.#stuck = stuck;
      yield* sleep(later, askAgainMs);
    }
    if (this.#stuck === stuck) this.#stuck = undefined;
    stuck.abort();
  }
}

function violationOf(
  nodes: readonly string[],
  error: string,
  world: AuditWorld & { readonly sinceMs: number },
): Violation {
  const others = world.machines.names.filter((name) => !nodes.includes(name));
  const remedy = others.length === 0 ? undefined : world.server.remedyWithout?.(others);
  const period = `from ${Math.round(world.sinceMs)} ms on, but took no write for ${world.boundMs} ms`;
  const text = `${nodes.join(", ")} were connected and free of faults ${period}; the last error: ${error}`;
  return {
    rule: "majority-stuck",
    text: remedy === undefined ? text : `${text}; ${remedy}`,
    calls: [],
    watches: [],
    atMs: world.nowMs(),
    isLate: true,
  };
}
