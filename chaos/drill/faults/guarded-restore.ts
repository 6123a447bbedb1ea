/*
 * Gives a stock etcd its stale snapshot as a drill of an operator's nodes does (targets/nodes/cycle/), so that both have the
 * same verdict. The other members serve before the restore. If the member then panics on its old data, the drill moves the
 * leadership and starts it again.
 *
 * A restore beside another fault gets no such help, and its failures are unknown (unpromised.ts).
 */
import { setTimeout as pause } from "node:timers/promises";
import type { FaultEvent, HistoryEvent } from "../../../scenarios/history/history.ts";
import { harmOfFault, isRepairName } from "../../../scenarios/plan/faults/faults.ts";
import type { End } from "../../../scenarios/run/process-ends.ts";
import type { MemberDisks } from "../../../scenarios/targets/etcd/lost-disks.ts";
import { faultPeriodsOf } from "../../../scenarios/verdict/fault-periods.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { workOf } from "../load/work-promises.ts";
import type { FaultContext } from "./fault-context.ts";
import { isStalePanic, stalePanicText } from "./unpromised.ts";

/** Longer than any election, and than the start of a member on a busy machine. */
const servesWithinMs = 30_000;
const answerMs = 1_000;
const pollMs = 50;
const restartsMax = 5;

export class GuardedRestore {
  /** The run has had only one restore, and no other fault from its beginning until the member has started. */
  isGuarded = false;
  /** For the user, if the member has panicked. */
  readonly untested: Untested[] = [];
  readonly #context: Pick<FaultContext, "cluster" | "processes">;
  readonly #history: readonly HistoryEvent[];
  /** By the label of a copy. */
  readonly #owners = new Map<string, string>();
  #restores = 0;
  /** From a guarded restore until the end of the next start. */
  #restored: string | undefined;

  /** @param history it grows during the run */
  constructor(context: Pick<FaultContext, "cluster" | "processes">, history: readonly HistoryEvent[]) {
    this.#context = context;
    this.#history = history;
  }

  /** The same disks, whose restore first kills the member and waits for the others. */
  around(disks: MemberDisks): MemberDisks {
    const guard = (label: string) => workOf(() => this.#guard(this.#owners.get(label)));
    return {
      ...disks,
      copy: (name, label) => {
        this.#owners.set(label, name);
        return disks.copy(name, label);
      },
      *restore(label, how) {
        yield* guard(label);
        return yield* disks.restore(label, how);
      },
    };
  }

  /** Returns the end with an excuse if it is etcd's panic on the old data. */
  excused(name: string, end: End): End {
    return this.#restored === name && isStalePanic(end.log) ? { ...end, reason: "staleSnapshot" } : end;
  }

  /** Starts the member. Returns a remark if it has needed a new leader. */
  async start(name: string): Promise<string[]> {
    const { processes } = this.#context;
    const lastFault = this.#faults.findLast(({ fault }) => !isRepairName(fault));
    const isFirst = this.#restored === name && harmOfFault(lastFault?.fault ?? "")?.disk === "oldCopy";
    if (this.#restored === name && !isFirst) [this.#restored, this.isGuarded] = [undefined, false];
    await processes.startMember(name);
    if (!isFirst) return [];
    if (!(await this.#panics(name))) {
      this.#restored = undefined;
      return [];
    }
    const leader = await this.#moveLeadership(name);
    const help =
      leader === undefined ? "the leadership could not be moved" : `the drill moved the leadership to ${leader}`;
    const text = `${name} crashed on its old data, ${help}, and it was started again`;
    const reason = `${text}; that crash is ${stalePanicText}`;
    this.untested.push({ kind: "fault", name: "restoreDisk", reason, isLasting: true, isWarning: true });
    // The former leader may still have heartbeats in its queue, and each repeats the panic. Only the last start has no excuse.
    for (let left = leader === undefined ? 1 : restartsMax; left > 0; left--) {
      if (left === 1) this.#restored = undefined;
      await processes.startMember(name);
      if (!(await this.#panics(name))) break;
    }
    this.#restored = undefined;
    return [text];
  }

  /** Waits until the member serves or has ended. */
  async #panics(name: string): Promise<boolean> {
    const { processes } = this.#context;
    return !(await this.#serves(name)) && processes.stateOf(name) === "down" && isStalePanic(processes.lastLog(name));
  }

  get #faults(): FaultEvent[] {
    return this.#history.filter((event) => event.type === "fault").filter(({ result }) => result === "done");
  }

  /**
   * Without the wait, a restore could lose acknowledged writes: n1 and n2 have committed an entry, n1 gets its old data, and
   * n1 then elects n3, which lacks the entry.
   */
  async #guard(owner: string | undefined): Promise<void> {
    if (owner === undefined) return;
    const { processes } = this.#context;
    const others = this.#votersBeside(owner);
    const isCalm = faultPeriodsOf(this.#faults).every(
      ({ members, toMs }) =>
        toMs < Infinity || (members.length === 1 && members[0] === owner && processes.stateOf(owner) === "down"),
    );
    [this.#restored, this.isGuarded] = [undefined, false];
    if (++this.#restores > 1 || others.length < 2 || !isCalm) return;
    if (processes.stateOf(owner) !== "down") await processes.kill(owner);
    this.isGuarded = (await Promise.all(others.map((name) => this.#serves(name)))).every(Boolean);
    if (this.isGuarded) this.#restored = owner;
  }

  #votersBeside(name: string): string[] {
    const { cluster } = this.#context;
    return cluster.names.filter((other, position) => other !== name && cluster.servesClients(position));
  }

  /** Waits until the member answers a linearizable read, or has ended. */
  #serves(name: string): Promise<boolean> {
    const { cluster } = this.#context;
    const isInVain = (): boolean => cluster.stateOf(name) !== "running";
    return this.#repeat(() => cluster.serves(cluster.names.indexOf(name), answerMs), isInVain);
  }

  /** Returns the new leader. */
  async #moveLeadership(restored: string): Promise<string | undefined> {
    const { cluster } = this.#context;
    const former = await cluster.leader(answerMs);
    const next = this.#votersBeside(restored).find((name) => name !== former);
    if (next === undefined) return undefined;
    const hasMoved = await this.#repeat(async () => {
      const leader = await cluster.leader(answerMs);
      if (leader === undefined || leader === next) return leader === next;
      const status = await cluster.status(cluster.names.indexOf(next), answerMs);
      const client = cluster.clients[cluster.names.indexOf(leader)];
      if (status !== undefined)
        await client?.ask({ type: "moveLeader", targetId: status.memberId }, { timeoutMs: answerMs });
      return false;
    });
    return hasMoved ? next : undefined;
  }

  async #repeat(attempt: () => Promise<boolean>, isInVain = () => false): Promise<boolean> {
    const { closing } = this.#context.cluster;
    for (const endMs = performance.now() + servesWithinMs; performance.now() < endMs; await pause(pollMs)) {
      if (closing.aborted || isInVain()) return false;
      if (await attempt()) return true;
    }
    return false;
  }
}
