/*
 * Makes the calls that the load cannot be trusted to make. All of its clients can hang for seconds on calls that went to
 * a dead leader, and a client that has left a dead node does not return. A probe does not wait for the previous one.
 *
 * The history does not record probes, and no check sees their key.
 */

import type { FaultEvent, HistoryEvent } from "../../history/history.ts";
import type { Later } from "../../later.ts";
import { type Fault, isRepair } from "../../plan/faults/faults.ts";
import { asOutage, faultPeriodsOf } from "../../verdict/fault-periods.ts";
import type { Work } from "../work.ts";
import { type Attempt, acknowledgesWrite } from "./attempts.ts";

export interface ProbeWorld {
  readonly nowMs: () => number;
  readonly later: Later;
  readonly launch: (work: Work) => void;
  /** It grows during the run. */
  readonly history: readonly HistoryEvent[];
  /** The nodes that may take a write now. Empty if the server has no write for a probe. */
  writers(): readonly string[];
  /** Returns whether the call has succeeded. */
  call(kind: Attempt["kind"], node: string): Work<boolean>;
  /** True: it writes from the start of the run on. False: it writes only while the load is stuck, because a scenario may need its quiet periods. */
  readonly fillsPauses: boolean;
  /** The world already reads at each node throughout. */
  readonly hasOwnReads?: boolean;
  /** As in `FaultCycle`. Default: 1. */
  readonly slowness?: number | undefined;
}

const tickMs = 100;
const stuckAfterMs = 200;
/** At one node. A store's client needs a connection for each. */
const openProbesMax = { write: 20, read: 3 };

export class Probes {
  readonly #world: ProbeWorld;
  readonly #slowness: number;
  readonly #ended: Attempt[] = [];
  readonly #open = new Set<Pick<Attempt, "kind" | "node" | "beganMs">>();
  readonly #faults: FaultEvent[] = [];
  /** By id: when each open call of the load began, the oldest first. */
  readonly #callsMs = new Map<number, number>();
  /** By node: when its last repair ended. */
  readonly #repairedMs = new Map<string, number>();
  /** By node: when it last answered a probe's read. */
  readonly #servedMs = new Map<string, number>();
  #broken: readonly string[] = [];
  #state: "waiting" | "probing" | "over" = "waiting";
  #eventsRead = 0;
  #openRepairs = 0;
  #writes = 0;
  #acknowledgedMs = 0;
  #failedMs = 0;
  #tickedMs = 0;

  constructor(world: ProbeWorld) {
    this.#world = world;
    this.#slowness = world.slowness ?? 1;
    if (world.fillsPauses) this.#begin();
  }

  get attempts(): readonly Attempt[] {
    return [...this.#ended, ...Array.from(this.#open, (it) => ({ ...it, endedMs: this.#tickedMs, isOk: false }))];
  }

  /** The probes begin with the first fault at the latest, and end before the final reads. */
  *aroundFault(fault: Fault, making: Work): Work {
    const repairs = isRepair(fault) ? 1 : 0;
    if (repairs === 0 && this.#state === "waiting") this.#begin();
    this.#openRepairs += repairs;
    yield* making;
    this.#openRepairs -= repairs;
  }

  #begin(): void {
    this.#state = "probing";
    this.#world.later(tickMs, this.#tick);
  }

  readonly #tick = (): void => {
    const { history, nowMs, later } = this.#world;
    for (const event of history.slice(this.#eventsRead)) this.#note(event);
    this.#eventsRead = history.length;
    this.#tickedMs = nowMs();
    if (this.#state === "over") return;
    const writers = this.#needsWrite() ? this.#world.writers() : [];
    const writer = writers[this.#writes % writers.length];
    if (writer !== undefined) {
      this.#writes += 1;
      this.#world.launch(this.#probe("write", writer));
    }
    if (!this.#world.hasOwnReads)
      for (const node of this.#awaitedNodes()) this.#world.launch(this.#probe("read", node));
    later(this.#slowness * tickMs, this.#tick);
  };

  #note(event: HistoryEvent): void {
    if (event.type === "call") this.#callsMs.set(event.id, event.atMs);
    else if (event.type === "return") {
      this.#callsMs.delete(event.id);
      if (acknowledgesWrite(event)) this.#acknowledgedMs = Math.max(this.#acknowledgedMs, event.atMs);
      else if (event.outcome !== "ok") this.#failedMs = event.atMs;
    } else if (event.type === "fault") {
      this.#faults.push(asOutage(event));
      const before = this.#broken;
      this.#broken = faultPeriodsOf(this.#faults).flatMap(({ members, toMs }) => (toMs === Infinity ? members : []));
      const count = (nodes: readonly string[], node: string): number => nodes.filter((it) => it === node).length;
      for (const node of before)
        if (count(this.#broken, node) < count(before, node)) this.#repairedMs.set(node, event.atMs);
    } else if (event.type === "phase" && event.phase === "final") this.#state = "over";
  }

  #needsWrite(): boolean {
    const [oldestCallMs = Infinity] = this.#callsMs.values();
    const sinceMs = this.#tickedMs - this.#slowness * stuckAfterMs;
    const isStuck = oldestCallMs < sinceMs || this.#failedMs > this.#acknowledgedMs;
    return this.#acknowledgedMs < sinceMs && (isStuck || this.#world.fillsPauses);
  }

  /** A node can serve long before the command of its repair returns. */
  #awaitedNodes(): ReadonlySet<string> {
    const repaired = [...this.#repairedMs].flatMap(([node, atMs]) =>
      atMs > (this.#servedMs.get(node) ?? 0) ? node : [],
    );
    return new Set([...repaired, ...(this.#openRepairs > 0 ? this.#broken : [])]);
  }

  *#probe(kind: Attempt["kind"], node: string): Work {
    if ([...this.#open].filter((it) => it.kind === kind && it.node === node).length >= openProbesMax[kind]) return;
    const begun = { kind, node, beganMs: this.#tickedMs };
    this.#open.add(begun);
    const isOk = yield* this.#world.call(kind, node);
    const endedMs = this.#world.nowMs();
    this.#open.delete(begun);
    this.#ended.push({ ...begun, endedMs, isOk });
    if (isOk && kind === "write") this.#acknowledgedMs = endedMs;
    if (isOk && kind === "read") this.#servedMs.set(node, endedMs);
  }
}
