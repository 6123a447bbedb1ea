/*
 * The operator who changes the members of a cluster, as a pure state machine. Both worlds carry out its requests. A
 * refusal often means "not yet": a learner has not caught up, or a member connected only a moment ago. So the operator
 * repeats a change at the next member until it is done or the time is up.
 *
 * A change that was refused or not answered may still have taken effect. A refusal such as "member already exists" does
 * not prove it either: of several changes in one request, the leader can have made one by itself, and then it refuses
 * all. So the operator reads the member list before each further attempt, and ends when the list shows the change.
 *
 * Driving it: call `wake` every `operatorEveryMs` and carry out its outputs; pass each result to `answered`.
 * Source: etcd v3 API, Cluster; etcd operations guide, runtime reconfiguration.
 */
import { type MemberId, type MemberRecord, memberIdOf, type Request, unreachable } from "../../../core/index.ts";
import { type Fault, type FaultTarget, faultTable } from "../../plan/faults/faults.ts";
import type { Plan } from "../../plan/plan.ts";
import { type CallOutput, OperatorCall, type OperatorResult } from "./operator-call.ts";

export type MembershipFault = Extract<Fault, { fault: (typeof membershipFaults)[number] }>;
const membershipFaults = ["addMember", "removeMember", "promoteMember", "changeMembers", "transferLeader"] as const;

export const isMembershipFault = (fault: Fault): fault is MembershipFault =>
  membershipFaults.some((name) => name === fault.fault);

/** Whether the plan contains membership changes, or faults after which alarms must be disarmed. */
export const needsOperator = ({ faults, members }: Pick<Plan, "faults" | "members">): boolean =>
  members.some(({ config }) => Object.hasOwn(config, "quotaBytes")) ||
  faults.some(
    ({ fault }) =>
      isMembershipFault(fault) || faultTable[fault.fault].traits.kind === "fullDisk" || fault.fault === "disarmAlarms",
  );

/** A change whose roles ("leader", "follower") have been replaced by member names. */
export interface MemberChange {
  readonly fault: MembershipFault["fault"];
  readonly add: readonly string[];
  readonly addLearners: readonly string[];
  readonly remove: readonly string[];
  readonly promote: readonly string[];
  readonly demote: readonly string[];
  readonly transferTo: readonly string[];
}

/** A member as the operator knows it. */
export interface OperatorMember {
  readonly name: string;
  readonly peerUrl: string;
  /** Absent: the operator reads the id from the member list, and the cluster chooses the id of a new member. */
  readonly memberId?: MemberId;
}

export type OperatorOutput =
  | CallOutput
  /** The session is over. `problem`: the operator gave up, and this is the last refusal. */
  | {
      readonly type: "finished";
      readonly detail: string;
      readonly problem: boolean;
      /** The ids that the removed members had. */
      readonly removedIds: readonly MemberId[];
    };

/** After this time the operator gives up. etcd refuses changes until members have been connected for 5 s. */
const patienceMs = 20_000;
/** A transfer leaves nothing to clean up, and the faults that follow it in the plan must not wait long. */
const transferPatienceMs = 5_000;
/** Time for the final look at the member list, which decides whether an unanswered change took effect. */
const finalLookMs = 5_000;
const answerMs = 3_000;

export class OperatorSession {
  readonly #change: MemberChange;
  readonly #members: readonly OperatorMember[];
  readonly #canAnswer: (member: number) => boolean;
  readonly #formerIds: ReadonlySet<MemberId>;
  readonly #call = new OperatorCall(answerMs);
  #beganMs: number | undefined;
  /** Requests for the change itself, without those for the member list. */
  #attempts = 0;
  #lastProblem = "no member answers";
  #isDone = false;
  #removedIds: readonly MemberId[] = [];
  /** The member list, if it was read since the last attempt. */
  #list: readonly MemberRecord[] | undefined;

  /**
   * @param options.members in the order of the plan
   * @param options.canAnswer whether the member at that position runs and belongs to the cluster
   * @param options.formerIds ids of removed members whose address a new member uses
   */
  constructor(options: {
    readonly change: MemberChange;
    readonly members: readonly OperatorMember[];
    readonly canAnswer: (member: number) => boolean;
    readonly formerIds?: ReadonlySet<MemberId>;
  }) {
    this.#change = options.change;
    this.#members = options.members;
    this.#canAnswer = options.canAnswer;
    this.#formerIds = options.formerIds ?? new Set();
  }

  wake(nowMs: number): readonly OperatorOutput[] {
    this.#beganMs ??= nowMs;
    const outputs: OperatorOutput[] = [];
    const abandoned = this.#call.expire(nowMs);
    if (abandoned !== undefined) {
      outputs.push(abandoned);
      this.#lastProblem = "no answer";
    }
    const elapsedMs = nowMs - this.#beganMs;
    if (this.#isDone) return [...outputs, this.#finished()];
    if (this.#call.isPending) return outputs;
    const isTransfer = this.#change.fault === "transferLeader";
    const limitMs = isTransfer ? transferPatienceMs : patienceMs;
    const lookMs = isTransfer || this.#attempts === 0 ? 0 : finalLookMs;
    if (elapsedMs >= limitMs + lookMs || (elapsedMs >= limitMs && this.#list !== undefined)) {
      return [...outputs, this.#gaveUp()];
    }
    const asked = this.#positions();
    const request = asked.length > 0 ? this.#nextRequest() : undefined;
    if (request !== undefined) outputs.push(this.#call.send(request, asked, nowMs));
    return outputs;
  }

  answered(callId: number, result: OperatorResult): void {
    const answer = this.#call.finish(callId, result);
    if (answer === undefined) return;
    if ("problem" in answer) this.#lastProblem = answer.problem;
    else if (answer.type !== "memberList") this.#isDone = true;
    else {
      this.#list = answer.members;
      this.#isDone = this.#isInPlace(answer.members);
    }
  }

  /** Reads the member list first if an earlier attempt may have taken effect, or if an id is unknown. */
  #nextRequest(): Request | undefined {
    const { fault, remove, promote, demote, transferTo } = this.#change;
    const named = [...remove, ...promote, ...demote, ...transferTo];
    const mayBeInPlace = this.#attempts > 0 && fault !== "transferLeader";
    const unknown = named.find((name) => this.#idOf(name) === undefined);
    if (this.#list === undefined && (mayBeInPlace || unknown !== undefined)) {
      // A member that lags can lack a change, but it never lists a member that was not added. So an addition can be
      // confirmed without a majority: there may be none until the new member runs.
      return { type: "memberList", linearizable: joiningOf(this.#change).length === 0 };
    }
    if (unknown !== undefined) {
      this.#lastProblem = `${unknown} is not in the member list`;
      this.#list = undefined;
      this.#call.moveOn();
      return undefined;
    }
    const request = this.#request();
    this.#attempts += 1;
    if (fault !== "transferLeader") this.#list = undefined;
    return request;
  }

  #request(): Request {
    const { fault, add, addLearners, remove, promote, demote, transferTo } = this.#change;
    const idsOf = (names: readonly string[]): MemberId[] => names.map((name) => this.#idOf(name) ?? noMember);
    const [first = noMember] = idsOf([...remove, ...promote, ...demote, ...transferTo]);
    this.#removedIds = idsOf(remove);
    const added = [
      ...add.map((name) => this.#newMember(name, false)),
      ...addLearners.map((name) => this.#newMember(name, true)),
    ];
    switch (fault) {
      case "addMember":
        return { type: "memberAdd", ...(added[0] ?? { memberId: noMember, peerUrls: [], isLearner: false }) };
      case "removeMember":
        return { type: "memberRemove", memberId: first };
      case "promoteMember":
        return { type: "memberPromote", memberId: first };
      case "transferLeader":
        return { type: "moveLeader", targetId: first };
      case "changeMembers":
        return {
          type: "memberReconfigure",
          add: added,
          remove: idsOf(remove),
          promote: idsOf(promote),
          demote: idsOf(demote),
        };
      default:
        return unreachable(fault);
    }
  }

  #newMember(name: string, isLearner: boolean): Pick<MemberRecord, "memberId" | "peerUrls" | "isLearner"> {
    const member = this.#members.find((other) => other.name === name);
    return { memberId: member?.memberId ?? noMember, peerUrls: [member?.peerUrl ?? ""], isLearner };
  }

  /**
   * Whether the member list shows the change. All parts of one request take effect together, so its new members prove
   * the whole; without new members the removed ones do.
   */
  #isInPlace(list: readonly MemberRecord[]): boolean {
    const joining = joiningOf(this.#change);
    const { remove, promote, demote, transferTo } = this.#change;
    if (transferTo.length > 0) return false;
    if (joining.length > 0) return joining.every((name) => this.#recordOf(name, list) !== undefined);
    if (remove.length > 0) return remove.every((name) => this.#recordOf(name, list) === undefined);
    const isLearner = (name: string): boolean | undefined => this.#recordOf(name, list)?.isLearner;
    return promote.every((name) => isLearner(name) === false) && demote.every((name) => isLearner(name) === true);
  }

  #recordOf(name: string, list: readonly MemberRecord[]): MemberRecord | undefined {
    const peerUrl = this.#members.find((member) => member.name === name)?.peerUrl ?? "";
    return list.find((record) => record.peerUrls.includes(peerUrl) && !this.#formerIds.has(record.memberId));
  }

  #idOf(name: string): MemberId | undefined {
    const known = this.#members.find((member) => member.name === name)?.memberId;
    return known ?? this.#recordOf(name, this.#list ?? [])?.memberId;
  }

  /** Members that the change does not name are asked, unless it names all. Only the leader can transfer its role. */
  #positions(): readonly number[] {
    const able = [...this.#members.keys()].filter((position) => this.#canAnswer(position));
    const named = this.#change.fault === "transferLeader" ? [] : namesOf(this.#change);
    const others = able.filter((position) => !named.includes(this.#members[position]?.name ?? ""));
    return others.length > 0 ? others : able;
  }

  #finished(): OperatorOutput {
    const tries = `${this.#attempts} ${this.#attempts === 1 ? "try" : "tries"}`;
    const detail = this.#attempts === 0 ? "was in place already" : `carried out after ${tries}`;
    return { type: "finished", detail, problem: false, removedIds: this.#removedIds };
  }

  #gaveUp(): OperatorOutput {
    const detail = `given up after ${this.#attempts} tries: ${this.#lastProblem}`;
    return { type: "finished", detail, problem: true, removedIds: [] };
  }
}

/** The id in requests for "none" or "the cluster chooses". */
const noMember: MemberId = memberIdOf(0n);

/** The members that the change adds, as voters or as learners. */
export const joiningOf = ({ add, addLearners }: MemberChange): readonly string[] => [...add, ...addLearners];

/** All members that the change names, each once. */
export const namesOf = (change: MemberChange): readonly string[] => [
  ...change.remove,
  ...change.promote,
  ...change.demote,
  ...change.transferTo,
  ...joiningOf(change),
];

/** The change with names for roles; undefined when no member has a role that the fault names. */
export function memberChangeOf(
  fault: MembershipFault,
  nameOf: (target: FaultTarget) => string | undefined,
): MemberChange | undefined {
  const change = withTargets(fault);
  const named = (targets: readonly FaultTarget[]): readonly string[] =>
    targets.map(nameOf).filter((name) => name !== undefined);
  const { add, addLearners, remove, promote, demote, transferTo } = change;
  const result: MemberChange = {
    fault: fault.fault,
    add: named(add),
    addLearners: named(addLearners),
    remove: named(remove),
    promote: named(promote),
    demote: named(demote),
    transferTo: named(transferTo),
  };
  const count = namesOf(result).length;
  return count > 0 && count === namesOf(change).length ? result : undefined;
}

function withTargets(fault: MembershipFault): MemberChange {
  const none = { fault: fault.fault, add: [], addLearners: [], remove: [], promote: [], demote: [], transferTo: [] };
  switch (fault.fault) {
    case "addMember":
      return { ...none, [fault.learner ? "addLearners" : "add"]: [fault.target] };
    case "removeMember":
      return { ...none, remove: [fault.target] };
    case "promoteMember":
      return { ...none, promote: [fault.target] };
    case "transferLeader":
      return { ...none, transferTo: [fault.target] };
    case "changeMembers":
      return { ...none, ...fault };
    default:
      return unreachable(fault);
  }
}

/** Why the change makes no sense now, because a member was already added or not yet; undefined when it does. */
export function objectionTo(
  change: MemberChange,
  statusOf: (name: string) => "later" | "now" | "nevermore",
): { readonly member: string; readonly text: string } | undefined {
  const joining = joiningOf(change);
  const texts = { later: "was not added yet", now: "was added already", nevermore: "was removed" };
  const member = namesOf(change).find((name) => statusOf(name) !== (joining.includes(name) ? "later" : "now"));
  return member === undefined ? undefined : { member, text: texts[statusOf(member)] };
}
