/*
 * The operator of an etcd cluster, in every world. It makes the faults that need etcd's API: membership changes,
 * defragmentations, changes of release, and the disarming of alarms. The world starts and stops the processes.
 */

import type { MemberId, Request } from "../../../core/index.ts";
import type { Later } from "../../later.ts";
import type { RequestMoment } from "../../plan/faults/moments.ts";
import type { GrpcClient } from "../../run/clients/grpc-client.ts";
import type { BytesResult, CallResult, Cancel } from "../../run/clients/member-client.ts";
import { type FaultResult, skipped } from "../../run/faults/fault-effect.ts";
import type { Operator } from "../../run/faults/machines.ts";
import { AlarmDisarmer } from "../../run/session/alarm-disarmer.ts";
import { requestOf } from "../../run/session/convert.ts";
import { type MemberChange, namesOf, OperatorSession, objectionTo } from "../../run/session/operator.ts";
import { operatorEveryMs } from "../../run/session/operator-call.ts";
import { all, sleep, type Work, within } from "../../run/work.ts";
import { allowedWithinMs, minorOf, objectionToRelease, versionsIn } from "./release-rules.ts";

/** What the operator asks of a world. */
export interface OperatedCluster extends Pick<Operator, "delaysFaults"> {
  readonly nowMs: () => number;
  readonly later: Later;
  /** Starts work that no fault waits for. Its error ends the run. */
  readonly launch: (work: Work) => void;
  /** In the order of the plan. */
  readonly members: readonly OperatedMember[];
  /** False: nothing in the run can raise an alarm, so a healing looks for none. */
  readonly mayRaiseAlarms: boolean;
  notice(name: string, moment: RequestMoment): void;
  /** A removed member ends when it learns of its removal, which can be before the operator knows the outcome. */
  expectEnds?(names: readonly string[], areExpected: boolean): void;
  /** The cluster has accepted the change. Notes it, and starts the new members. */
  apply(change: MemberChange): Work;
  /** The builds that members can change to. */
  releases(): Work<readonly Release[]>;
  /** The flag with which a user adds a release. */
  readonly releaseFlag: string;
}

/** One member of the plan. */
export interface OperatedMember {
  readonly name: string;
  readonly peerUrl: string;
  readonly client: Pick<GrpcClient, "call" | "callBytes">;
  membership(): "later" | "now" | "nevermore";
  isRunning(): boolean;
  /** Absent: the world does not follow the log, so the operator asks the cluster for ids and for its leader. */
  logged?(): { readonly memberId: MemberId | undefined; readonly isLeader: boolean };
  /** Requests `/version`. The answer is its JSON, or undefined if there is none. */
  askVersions(answer: (body: unknown) => void): Cancel;
  /** Starts a new member again, with the present list of members. */
  rejoin(): Work;
}

/** One build of the server. */
export interface Release {
  readonly version: string;
  isRunBy(name: string): boolean;
  /** Shuts the member down, and starts it with this release. */
  restart(name: string): Work;
}

const answerMs = 3_000;
const majorityMs = 1_000;
const transferMs = 500;
const askAgainMs = 200;
/** A new member is started again for about 15 s, which is the time limit of a final read. */
const joinAttemptsMax = 30;
const joinPauseMs = 500;
/** With these codes, the member may have worked on the request. */
const undecidedCodes = ["DEADLINE_EXCEEDED", "CANCELLED", "UNAVAILABLE", "UNKNOWN", "INTERNAL"];

/** The operator of one run. */
export class EtcdOperator implements Operator {
  readonly delaysFaults: boolean;
  readonly #cluster: OperatedCluster;
  readonly #alarms: AlarmDisarmer;
  readonly #joinAttempts = new Map<string, number>();
  /** The ids of removed members. A replaced member has a new id and its old address. */
  readonly #formerIds = new Set<MemberId>();
  #isDisarming = false;

  constructor(cluster: OperatedCluster) {
    this.#cluster = cluster;
    this.delaysFaults = cluster.delaysFaults;
    this.#alarms = new AlarmDisarmer({ members: cluster.members.length, canAnswer: this.#canAnswer });
  }

  *change(change: MemberChange, leader: string | undefined): Work<FaultResult> {
    const [successor] = change.transferTo.map(this.#named);
    if (leader !== undefined && successor?.logged !== undefined) return yield* this.#transfer(leader, successor);
    const objection = objectionTo(change, (name) => this.#named(name).membership());
    if (objection !== undefined) return skipped(`${objection.member} ${objection.text}`, [objection.member]);
    return yield* this.#carryOut(change);
  }

  /**
   * Removes a member that has lost its disk, and adds it again under the same address, as etcd's operations guide
   * describes. After a failure it can be called again: a removal that has succeeded is not repeated.
   */
  *replace(name: string): Work<FaultResult> {
    const none = { add: [], addLearners: [], remove: [], promote: [], demote: [], transferTo: [] };
    const removal = yield* this.#request({ ...none, fault: "removeMember", remove: [name] });
    return removal.skipped === true ? removal : yield* this.#carryOut({ ...none, fault: "addMember", add: [name] });
  }

  /** Whether members could be changed now, because some member reaches a majority. */
  *hasMajority(): Work<boolean> {
    // A read of a key, because members up to etcd 3.4 answer the member list from their local state.
    const read = requestOf({ op: "range", key: "\u00ffmajority" });
    const asked = this.#cluster.members.filter((_, position) => this.#canAnswer(position));
    const results = yield* all(asked.map(({ name }) => this.#call(name, read, majorityMs)));
    return results.some((result) => result?.type === "reply");
  }

  /** Whether the operator has removed the member with this id. */
  hasRemoved(memberId: MemberId): boolean {
    return this.#formerIds.has(memberId);
  }

  repeatJoin(name: string): boolean {
    const { later, launch } = this.#cluster;
    const attempts = (this.#joinAttempts.get(name) ?? 0) + 1;
    this.#joinAttempts.set(name, attempts);
    if (attempts <= joinAttemptsMax) later(joinPauseMs, () => launch(this.#named(name).rejoin()));
    return attempts <= joinAttemptsMax;
  }

  disarm({ isHealing }: { readonly isHealing: boolean }): void {
    const { nowMs, launch, mayRaiseAlarms } = this.#cluster;
    if (isHealing && !mayRaiseAlarms) return;
    this.#alarms.begin(nowMs());
    if (!this.#isDisarming) launch(this.#keepDisarming());
  }

  /** Ends when the operator no longer disarms alarms. */
  *stopDisarming(): Work {
    for (; ; yield* sleep(this.#cluster.later, askAgainMs)) {
      this.#alarms.begin(Number.NEGATIVE_INFINITY);
      if (!this.#isDisarming) return;
    }
  }

  /** One that a crash, a failing disk or the time limit interrupts has begun, so it counts as made. */
  *defragment(name: string): Work<FaultResult> {
    const [{ client }, members] = [this.#named(name), [name]];
    const answer = yield* within<BytesResult>(this.#cluster.later, answerMs, (done) => {
      const cancel = client.callBytes("/etcdserverpb.Maintenance/Defragment", new Uint8Array(), {}, done);
      this.#cluster.notice(name, "defragmentStarted");
      return cancel;
    });
    if (answer?.type === "connectionRefused") return skipped("it accepts no connection", members);
    if (answer?.type === "status" && !undecidedCodes.includes(answer.code)) {
      return skipped(`it refused: ${answer.text}`, members);
    }
    if (answer?.type !== "bytes") return { members, detail: "it did not report the end", isUnfinished: true };
    this.#cluster.notice(name, "defragmentFinished");
    return { members, detail: "defragmented" };
  }

  *enableDowngrade(leader: string, version: string): Work<FaultResult> {
    const result = yield* this.#call(leader, { type: "downgrade", action: "enable", version }, answerMs);
    if (result?.type === "reply") return { members: [leader], detail: `a downgrade to ${version} is enabled` };
    return skipped(result?.type === "status" ? `it refused: ${result.text}` : "it did not answer", [leader]);
  }

  /** Takes the release of that version, or else one of the same minor version. */
  *changeRelease(name: string, version: string): Work<FaultResult> {
    const releases = yield* this.#cluster.releases();
    const release =
      releases.find((each) => each.version === version) ??
      releases.find((each) => minorOf(each.version) === minorOf(version));
    if (release === undefined) {
      return skipped(`the run has no build of ${version}; add one with ${this.#cluster.releaseFlag}`, [name]);
    }
    if (release.isRunBy(name)) return skipped(`it runs ${release.version} already`, [name]);
    const objection = yield* this.#waitUntilAllowed(this.#named(name), release.version);
    if (objection !== undefined) return skipped(objection, [name]);
    yield* release.restart(name);
    return { members: [name], detail: `shut down and started with ${release.version}` };
  }

  /** Returns the reason if etcd still forbids that version at the end of the wait. */
  *#waitUntilAllowed(member: OperatedMember, version: string): Work<string | undefined> {
    const { nowMs, later } = this.#cluster;
    for (const untilMs = nowMs() + allowedWithinMs; ; yield* sleep(later, askAgainMs)) {
      const versions = versionsIn(yield* within(this.#cluster.later, answerMs, member.askVersions));
      if (!member.isRunning()) return "it is down or paused";
      const objection = versions ? objectionToRelease(version, versions) : "it does not tell the cluster version";
      if (objection === undefined || nowMs() > untilMs) return objection;
    }
  }

  /** Asks the leader at once. A session would need several turns to find it, and later faults may rely on the transfer. */
  *#transfer(leader: string, successor: OperatedMember): Work<FaultResult> {
    const [members, targetId] = [[successor.name], successor.logged?.().memberId];
    if (targetId === undefined) return skipped("it has not started yet", members);
    const result = yield* this.#call(leader, { type: "moveLeader", targetId }, transferMs);
    if (result?.type === "status") return skipped(`${leader} refused: ${result.text}`, members);
    const leads = result?.type === "reply" || successor.logged?.().isLeader === true;
    return leads ? { members, detail: "carried out" } : skipped(`it did not lead within ${transferMs} ms`, members);
  }

  *#carryOut(change: MemberChange): Work<FaultResult> {
    this.#cluster.expectEnds?.(change.remove, true);
    const result = yield* this.#request(change);
    if (result.skipped === true) this.#cluster.expectEnds?.(change.remove, false);
    else yield* this.#cluster.apply(change);
    return result;
  }

  /** Requests the change until it has taken effect, or the session gives up. */
  *#request(change: MemberChange): Work<FaultResult> {
    const { members, later } = this.#cluster;
    const session = new OperatorSession({ change, members, canAnswer: this.#canAnswer, formerIds: this.#formerIds });
    for (const turn = this.#turnsOf(session); ; yield* sleep(later, operatorEveryMs)) {
      const end = turn().find((output) => output.type === "finished");
      if (end === undefined) continue;
      for (const memberId of end.removedIds) this.#formerIds.add(memberId);
      return { members: namesOf(change), detail: end.detail, skipped: end.problem };
    }
  }

  /** It defragments nothing, because the members of a real program never come near their quota. */
  *#keepDisarming(): Work {
    const { nowMs, later } = this.#cluster;
    const turn = this.#turnsOf(this.#alarms);
    this.#isDisarming = true;
    for (turn(); !this.#alarms.isIdle(nowMs()); turn()) yield* sleep(later, operatorEveryMs);
    this.#isDisarming = false;
  }

  /** Returns the function that wakes the session, makes its calls, and returns its outputs. It has one call at a time. */
  #turnsOf(session: OperatorSession | AlarmDisarmer) {
    const { members, nowMs } = this.#cluster;
    let abandon: Cancel | undefined;
    return () => {
      const outputs = [...session.wake(nowMs())];
      for (const output of outputs) {
        if (output.type === "abandon") abandon?.();
        if (output.type !== "call") continue;
        const answer = (result: CallResult): void => session.answered(output.callId, result);
        abandon = members[output.member]?.client.call(output.request, {}, answer);
      }
      return outputs;
    };
  }

  #call(name: string, request: Request, limitMs: number): Work<CallResult | undefined> {
    return within(this.#cluster.later, limitMs, (done) => this.#named(name).client.call(request, {}, done));
  }

  readonly #named = (name: string): OperatedMember => {
    const member = this.#cluster.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`${name} is no member of the plan`);
    return member;
  };

  readonly #canAnswer = (position: number): boolean => {
    const member = this.#cluster.members[position];
    return member?.membership() === "now" && member.isRunning();
  };
}
