/*
 * Passes the events of one process to the ledger, and to the rules of Raft and of recovery. Those rules assume one
 * history, so they end when the run reaches a limit of recovery. The run and the ledger continue.
 */

import type { MemberId, RaftMessage, Ready } from "../../../../core/raft-only.ts";
import { LimitReached } from "../failure.ts";
import { isListed } from "../member/configuration.ts";
import type { MachineState } from "../member/machine.ts";
import type { ProcessObserver } from "../member/observer.ts";
import { Rules } from "./rules.ts";
import type { Subject } from "./subject.ts";

export class Observer implements ProcessObserver {
  readonly #subject: Subject;
  readonly #rules: Rules;
  #state: MachineState;
  /** The term of its last campaign, and the latest state of the cluster at its beginning. */
  #campaign: { readonly term: number; readonly required: MachineState } | undefined;
  #ledTerm = 0;

  constructor(subject: Subject) {
    this.#subject = subject;
    this.#rules = new Rules(subject);
    this.#state = subject.backend.state;
  }

  get #strict(): Rules | undefined {
    return this.#subject.history.limit === undefined ? this.#rules : undefined;
  }

  beforeInput(isAlone: boolean): void {
    this.#strict?.beforeInput(isAlone);
  }

  received(message: RaftMessage): void {
    const { raft, answers } = this.#subject;
    if (message.type === "helloReply")
      answers.received(message, {
        isBinding: raft.recovery !== undefined || isListed(raft.configuration, message.from),
      });
    this.#strict?.received(message);
  }

  ticked(): void {
    this.#strict?.ticked();
  }

  connected(to: MemberId): void {
    this.#strict?.connected(to);
  }

  readAccepted(readContext: number): void {
    this.#strict?.readAccepted(readContext);
  }

  appended(commands: readonly Uint8Array[]): void {
    this.#strict?.appended(commands);
  }

  changed(): void {
    const { member, backend, history } = this.#subject;
    try {
      this.#strict?.changed();
    } catch (error) {
      this.#noteLimit(error);
    }
    if (backend.state !== this.#state) history.ledger.changed(member, { before: this.#state, after: backend.state });
    this.#state = backend.state;
    this.#noteRole();
  }

  #noteRole(): void {
    const { member, raft, history, answers } = this.#subject;
    const { role, term } = raft;
    if (role === "follower" || role === "preCandidate" || term === this.#ledTerm) return;
    const { ledger } = history;
    if (this.#campaign?.term !== term) this.#campaign = { term, required: ledger.latest };
    if (role !== "leader") return;
    this.#ledTerm = term;
    ledger.voted(term, raft.id, answers.holdings(ledger));
    ledger.elected(member, raft, this.#campaign.required);
    answers.hasCaughtUp = true;
  }

  ready(ready: Ready): void {
    const { member, raft, history } = this.#subject;
    try {
      this.#strict?.ready(ready);
    } catch (error) {
      this.#noteLimit(error);
    }
    const { ledger } = history;
    if (!ledger.hasLoss) return;
    ledger.ready(raft, ready);
    for (const message of [...ready.messages, ...ready.messagesAfterPersist]) this.#noteCreated(message);
    const leader = raft.leaderId === undefined ? undefined : history.of(raft.leaderId).member;
    if (leader?.isLeader !== true || leader.raft?.term !== raft.term) return;
    for (const { readIndex } of ready.readStates) ledger.checkRead(member, leader, readIndex);
  }

  #noteCreated(message: RaftMessage): void {
    const { member, raft, history, answers } = this.#subject;
    const { ledger } = history;
    if (message.type === "helloReply") ledger.answered(member, raft, message);
    else if (message.type === "voteReply" && message.granted)
      ledger.voted(message.term, message.to, answers.holdings(ledger));
    else if (message.type === "appendAccepted")
      answers.hasCaughtUp ||= raft.termAt(message.matchIndex) === message.term;
    else if (message.type === "heartbeatReply" && message.readRound > 0 && !message.isRecovering) {
      const leader = history.of(message.to).member;
      if (leader?.isLeader === true && leader.raft?.term === message.term) ledger.checkConfirmation(member, leader);
    }
  }

  sent(message: RaftMessage): void {
    this.#strict?.sent(message);
  }

  stepped(): void {
    this.#strict?.stepped();
  }

  #noteLimit(error: unknown): void {
    if (!(error instanceof LimitReached)) throw error;
    this.#subject.history.limit = error;
  }
}
