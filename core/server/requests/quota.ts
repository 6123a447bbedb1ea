/*
 * Limits the space that client writes use: backend quota, disk space, and the alarm that announces either limit to the
 * cluster. Before proposing a write, this member compares its cost with its own backend size. When an entry is applied,
 * only the replicated alarms decide (apply/quota-cost.ts gives the reason).
 *
 *    NOSPACE alarm active       refused at once, without a log entry, because a full disk has no space for one
 *    own quota reached          the alarm is proposed in place of the write; the client gets "noSpace" once it is applied
 *    own disk or memory full    refused at once; this member raises the alarm, and raises it again if it is disarmed
 *
 * Deletes, compactions and other requests without a cost continue: the world reserves disk space for their entries. The
 * alarm remains until an operator disarms it. Source: etcd v3 API, Alarm, NOSPACE.
 */
import type { CommandRequest } from "../../apply/command.ts";
import { quotaCost } from "../../apply/quota-cost.ts";
import type { StateMachine } from "../../apply/state-machine.ts";
import type { MemberConfig } from "../../config.ts";
import type { Backend } from "../../ports.ts";
import type { RaftView } from "../../raft/ready.ts";
import type { Outbox } from "../outbox.ts";
import type { Proposals } from "../proposals.ts";

export interface QuotaOptions {
  readonly raft: Pick<RaftView, "id" | "leaderId">;
  readonly machine: StateMachine;
  readonly backend: Backend;
  readonly config: MemberConfig;
  readonly proposals: Pick<Proposals, "propose">;
  readonly outbox: Outbox;
}

/** What to do with a write: refuse it, propose the alarm in its place, or propose it. */
export type QuotaDecision = "refuse" | "raiseAlarm" | "pass";

export class Quota {
  readonly #options: QuotaOptions;
  /** Backend size at the last tick. Reading it for every write would be too slow. */
  #sizeBytes: number;
  #isDiskFull = false;
  #isMemoryFull = false;
  #alarmProposedMs = Number.NEGATIVE_INFINITY;

  constructor(options: QuotaOptions) {
    this.#options = options;
    this.#sizeBytes = options.backend.size().allocatedBytes;
  }

  get isFull(): boolean {
    return this.#isDiskFull;
  }

  get isShortOfSpace(): boolean {
    return this.#isDiskFull || this.#isMemoryFull;
  }

  /** The world reports whether the disk is full. */
  note(isFull: boolean, nowMs: number): void {
    if (isFull === this.#isDiskFull) return;
    this.#isDiskFull = isFull;
    const text = isFull
      ? "the disk has no room left: writes that need any are refused; free some, then disarm the NOSPACE alarm"
      : "the disk has room again; writes go on once the NOSPACE alarm is disarmed";
    this.#options.outbox.log(isFull ? "error" : "info", text);
    this.#maybeRaiseAlarm(nowMs);
  }

  /** The world reports whether little memory is left for keys. */
  noteMemory(isFull: boolean, nowMs: number): void {
    if (isFull === this.#isMemoryFull) return;
    this.#isMemoryFull = isFull;
    const text = isFull
      ? "little memory is left for keys: writes that add data are refused; delete keys and compact, or restart with a higher limit, then disarm the NOSPACE alarm"
      : "there is memory for keys again; writes go on once the NOSPACE alarm is disarmed";
    this.#options.outbox.log(isFull ? "error" : "info", text);
    this.#maybeRaiseAlarm(nowMs);
  }

  tick(nowMs: number): void {
    this.#sizeBytes = this.#options.backend.size().allocatedBytes;
    this.#maybeRaiseAlarm(nowMs);
  }

  check(request: CommandRequest): QuotaDecision {
    const cost = quotaCost(request);
    if (cost === 0) return "pass";
    const { machine, config } = this.#options;
    if (this.isShortOfSpace || machine.alarms.refusalOf(request) === "noSpace") return "refuse";
    return config.quotaBytes >= 0 && this.#sizeBytes + cost >= config.quotaBytes ? "raiseAlarm" : "pass";
  }

  /**
   * Raises the alarm through the log, so that all members refuse the same writes. Proposes it again every election
   * timeout until it is applied, and one election timeout after an operator has disarmed it.
   */
  #maybeRaiseAlarm(nowMs: number): void {
    if (!this.#isDiskFull && !this.#isMemoryFull) return;
    const { raft, machine, config, proposals } = this.#options;
    const isRaised = machine.alarms.records.some(({ memberId, alarm }) => memberId === raft.id && alarm === "noSpace");
    // After a disarm, wait before the next proposal: the operator may have freed space, and the world must first check
    // the disk again.
    if (isRaised) this.#alarmProposedMs = nowMs;
    if (isRaised || raft.leaderId === undefined) return;
    if (nowMs - this.#alarmProposedMs < config.electionTicks * config.tickMs) return;
    this.#alarmProposedMs = nowMs;
    // A refused proposal is repeated at a later tick.
    proposals.propose(
      { type: "alarm", action: "activate", memberId: raft.id, alarm: "noSpace" },
      { requestId: undefined, nowMs },
    );
  }
}
