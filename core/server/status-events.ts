/*
 * Reports changes of a member's status to its world, each change once: leader, role, term, recovery status and alarms.
 */
import { type MemberId, noTerm, type Term } from "../ids.ts";
import type { RaftView, Role } from "../raft/ready.ts";
import type { AlarmRecord, MemberRecord } from "../request.ts";
import type { Outbox } from "./outbox.ts";
import { recoveryStatusText } from "./recovery-status.ts";

export interface ReportedStatus {
  readonly raft: RaftView;
  readonly outbox: Outbox;
  readonly alarms: readonly AlarmRecord[];
}

export class StatusEvents {
  readonly #raft: RaftView;
  readonly #outbox: Outbox;
  #role: Role = "follower";
  #term: Term = noTerm;
  #leaderId: MemberId | undefined;
  #recoveryText: string | undefined;
  #hasLostState = false;
  #alarms: readonly AlarmRecord[];

  constructor(options: ReportedStatus) {
    this.#raft = options.raft;
    this.#outbox = options.outbox;
    this.#alarms = options.alarms;
  }

  /** True when leader, role or term have changed since they were last reported. */
  get isDue(): boolean {
    const { leaderId, role, term } = this.#raft;
    return leaderId !== this.#leaderId || role !== this.#role || term !== this.#term;
  }

  /** Reports a change of the leader. Returns true if there was one; the leader may also have become unknown. */
  reportLeader(): boolean {
    const { leaderId, term } = this.#raft;
    if (leaderId === this.#leaderId) return false;
    this.#leaderId = leaderId;
    this.#outbox.event({ type: "leaderChanged", leaderId, term });
    return true;
  }

  /** Reports a change of role or term. Returns the previous role, or undefined if neither has changed. */
  reportRole(): Role | undefined {
    const { role, term } = this.#raft;
    if (role === this.#role && term === this.#term) return undefined;
    const previousRole = this.#role;
    this.#role = role;
    this.#term = term;
    this.#outbox.event({ type: "roleChanged", role, term });
    return previousRole;
  }

  reportRecoveryStatus(members: readonly MemberRecord[]): void {
    const text = recoveryStatusText(this.#raft, members);
    if (text === this.#recoveryText) return;
    this.#recoveryText = text;
    this.#hasLostState ||= this.#raft.recovery?.stateLoss !== undefined;
    if (text !== undefined) this.#outbox.log("warn", text);
    else if (this.#hasLostState)
      this.#outbox.log("info", "this member has recovered its lost state and counts towards a quorum again");
    else
      this.#outbox.log("info", "this member has compared its log with the other members and counts towards a quorum");
  }

  reportAlarms(alarms: readonly AlarmRecord[]): void {
    if (alarms === this.#alarms) return;
    this.#alarms = alarms;
    this.#outbox.event({ type: "alarmsChanged", alarms });
  }
}
