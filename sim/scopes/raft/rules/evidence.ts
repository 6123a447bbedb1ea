/*
 * Rules for what a member tells a starting one. A loss of state can be detected only through these answers. The rules keep
 * their own record of what the process has learned of each member, and every answer must contain all of it.
 * Source: core/raft/recovery/README.md.
 */

import type { Heartbeat, HelloReply, MemberId, RaftMessage, RegisterReply } from "../../../../core/raft-only.ts";
import { fail } from "../failure.ts";
import { isListed, isSoleVoter, slotOfId } from "../member/configuration.ts";
import { hasRegistration } from "../member/log-model.ts";
import { memberNames } from "../plan/setup.ts";
import type { EarlierState, Subject } from "./subject.ts";

/** What the process has learned of another member. */
class Knowledge {
  readonly id: MemberId;
  /** The highest term in which that member has sent a message that needs a durable term. */
  term = 0;
  /** The latest incarnation in which that member has asked this process. */
  incarnation = 0;
  /** It has held all committed entries up to here. */
  heldIndex = 0;
  /** While the process leads: what that member had acknowledged after the last step. */
  matchIndex = 0;
  /** Ticks of this leader since its heartbeats last told the followers what that member holds. */
  untoldTicks = 0;

  constructor(id: MemberId) {
    this.id = id;
  }
}

/** These messages may carry a term that is not durable at their sender, or are not passed to recovery. */
const withoutEvidence: readonly RaftMessage["type"][] = [
  "preVote",
  "preVoteReply",
  "snapshotChunk",
  "snapshotChunkReply",
];

/** A leader tells of one member in each tick. This allows for two turns of all members, because their list may change. */
const untoldTicksMax = 2 * memberNames.length;

export class EvidenceRules {
  readonly #subject: Subject;
  /** A member whose `hello` has no answer yet. */
  #asker: MemberId | undefined;
  /** By slot. */
  readonly #known: Knowledge[] = [];
  /** The leader has ticked, and not sent its heartbeats yet. */
  #hasTicked = false;
  #tickTerm = 0;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  ticked(): void {
    const { role, term, configuration } = this.#subject.raft;
    // Each leadership begins its own turns. Two ticks in one step share their heartbeats, so a member may miss its turn.
    if (this.#hasTicked || term !== this.#tickTerm)
      for (const id of configuration.voters) this.#knownOf(id).untoldTicks = 0;
    this.#hasTicked = role === "leader";
    this.#tickTerm = term;
  }

  /** @param isAlone no other input has arrived since the last step */
  received(message: RaftMessage, before: EarlierState, isAlone: boolean): void {
    const { member, raft } = this.#subject;
    const { type, from } = message;
    if (type === "hello") this.#asker = from;
    if (!isListed(raft.configuration, from)) return;
    const known = this.#knownOf(from);
    if (!withoutEvidence.includes(type)) known.term = Math.max(known.term, message.term);
    if (type === "hello" || type === "register") known.incarnation = Math.max(known.incarnation, message.incarnation);
    if (type === "heartbeat") {
      const isAccepted = before.status !== "checking" && raft.leaderId === from && raft.term === message.term;
      // A member that has become the sole voter no longer follows its leader.
      if (isAccepted && message.knownMatch !== undefined && !isSoleVoter(raft.configuration, raft.id))
        this.#learn(message.knownMatch.memberId, message.knownMatch.index);
    } else if (type === "hello") {
      // The leader no longer counts what the previous incarnation acknowledged, but must still tell the new one.
      if (isAlone && raft.progressOf(from)?.matchIndex === 0)
        this.#learn(from, Math.min(known.matchIndex, raft.commitIndex));
    } else if (type === "helloReply" && message.incarnation > member.disk.incarnation) {
      if (raft.laterIncarnation === 0)
        fail(
          "later-incarnation-ignored",
          member,
          `continues although n${message.from} knows a later incarnation of it`,
        );
    }
  }

  created(message: RaftMessage, cause: RaftMessage | undefined): void {
    const { member, raft } = this.#subject;
    const { type } = message;
    if (type === "helloReply" && message.to === this.#asker) this.#asker = undefined;
    if (type === "heartbeat") this.#checkHeartbeat(message);
    if (cause === undefined) return;
    if (type === "helloReply" && cause.type === "hello") this.#checkAnswer(message);
    if (type === "helloReply" || type === "registerReply") this.#checkConfiguration(message);
    if (type !== "helloReply" && type !== "registerReply" && type !== "voteReply" && type !== "appendAccepted") return;
    const { registrations } = raft.hardState;
    if (
      registrations !== message.registrations &&
      !registrations.every((one) => hasRegistration(message.registrations, one))
    ) {
      fail("evidence-withheld", member, `sends ${type} without its registrations`);
    }
  }

  stepped(): void {
    const { member, raft } = this.#subject;
    if (this.#asker !== undefined) fail("hello-unanswered", member, `does not answer the hello of n${this.#asker}`);
    if (raft.role !== "leader") return;
    for (let slot = 0; slot < this.#known.length; slot++) {
      const known = this.#known[slot];
      if (known !== undefined) known.matchIndex = raft.progressOf(known.id)?.matchIndex ?? 0;
    }
  }

  #checkAnswer({ to, incarnation, seenTerm, matchIndex, matchTerm }: HelloReply): void {
    const { member, raft, history } = this.#subject;
    if (!isListed(raft.configuration, to)) return;
    const { term, heldIndex, incarnation: latest } = this.#knownOf(to);
    if (incarnation < latest)
      fail("evidence-withheld", member, `reports incarnation ${incarnation} to n${to}, but has heard of ${latest}`);
    if (seenTerm < term)
      fail("evidence-withheld", member, `reports term ${seenTerm} to n${to}, but has seen it in term ${term}`);
    if (matchIndex < heldIndex)
      fail(
        "evidence-withheld",
        member,
        `reports index ${matchIndex} to n${to}, but knows that it held index ${heldIndex}`,
      );
    // The term is unknown if a leader had compacted the entry.
    if (matchTerm === 0 && matchIndex > 0 && !history.hasCompacted)
      fail("evidence-withheld", member, `reports index ${matchIndex} to n${to} without the term of that entry`);
  }

  /** The asker takes the newest configuration in the answers, so a wrong one can make it the sole voter. */
  #checkConfiguration({ to, applied }: HelloReply | RegisterReply): void {
    const { member, raft } = this.#subject;
    const isOwn = applied.configuration.voters.join() === raft.configuration.voters.join();
    if (!isOwn || applied.index < raft.appliedIndex)
      fail("evidence-withheld", member, `does not report its configuration at index ${raft.appliedIndex} to n${to}`);
  }

  /** The followers must learn what each member holds: the leader may be down when that member asks. */
  #checkHeartbeat({ to, commitIndex, knownMatch }: Heartbeat): void {
    const { member, raft, history } = this.#subject;
    this.#learn(to, commitIndex);
    if (!this.#hasTicked || isSoleVoter(raft.configuration, raft.id)) return;
    this.#hasTicked = false;
    for (const id of raft.configuration.voters) {
      const known = this.#knownOf(id);
      known.untoldTicks = id === knownMatch?.memberId ? 0 : known.untoldTicks + 1;
      if (known.untoldTicks > untoldTicksMax)
        fail(
          "evidence-withheld",
          member,
          `has not told its followers for ${known.untoldTicks} ticks what n${id} holds`,
        );
    }
    if (knownMatch === undefined) return;
    const { hasLostState, hasBeenInDoubt } = history.of(knownMatch.memberId).member;
    const heldIndex = Math.min(raft.progressOf(knownMatch.memberId)?.matchIndex ?? 0, raft.commitIndex);
    // The acknowledgements of a recovering member do not count.
    if (knownMatch.index < heldIndex && !hasLostState && !hasBeenInDoubt)
      fail(
        "evidence-withheld",
        member,
        `tells that n${knownMatch.memberId} holds index ${knownMatch.index}, not ${heldIndex}`,
      );
  }

  #learn(id: MemberId, heldIndex: number): void {
    if (!isListed(this.#subject.raft.configuration, id)) return;
    const known = this.#knownOf(id);
    known.heldIndex = Math.max(known.heldIndex, heldIndex);
  }

  #knownOf(id: MemberId): Knowledge {
    const slot = slotOfId(id);
    const known = this.#known[slot] ?? new Knowledge(id);
    this.#known[slot] = known;
    return known;
  }
}
