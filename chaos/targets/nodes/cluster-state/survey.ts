/*
 * What the members of an etcd cluster have answered at one time.
 */
import type { AlarmRecord, ClusterId, MemberId, MemberRecord } from "../../../../core/index.ts";
import type { Address } from "./addresses.ts";

/** The answers of a member that serves a linearizable read. */
export interface Serving {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly revision: number;
  /** It has the key that the drill has stored at the start of the run. */
  readonly hasMark: boolean;
  readonly version: string | undefined;
  readonly members: readonly MemberRecord[];
}

export interface Failure {
  readonly reason: string;
  /** The cluster refuses the drill's user, so the call shows nothing about its health. */
  readonly isOfUser: boolean;
}

export interface Place<Answer = Serving | Failure> {
  readonly name: string;
  readonly endpoint: string;
  readonly answer: Answer;
}

/** The nodes of the file, in its order. Each of them serves. */
export type Start = readonly Place<Serving>[];

export interface Survey {
  /** Those of the start, and of the last answer of each node. */
  readonly addresses: readonly Address[];
  /** The nodes of the file, in its order. */
  readonly nodes: readonly Place[];
  /** The started voters at other addresses. */
  readonly others: ReadonlyMap<MemberId, Place>;
  /** Those of them that do not serve the drill, but take part in the cluster. */
  readonly working?: readonly MemberId[];
  /** The members that any serving one lists. If none serves, those of the last known list. */
  readonly members: readonly MemberRecord[];
}

/** The survey at the end of a run, with the calls that follow it. */
export interface End extends Survey {
  /** Undefined: the put has succeeded. */
  readonly put: Failure | undefined;
  readonly alarms: readonly AlarmRecord[] | Failure;
}

export const isFailure = (answer: object): answer is Failure => "reason" in answer;

export const votersOf = (members: readonly MemberRecord[]): MemberRecord[] => members.filter((it) => !it.isLearner);

export const servingIn = ({ nodes, others }: Pick<Survey, "nodes" | "others">): Place<Serving>[] =>
  [...nodes, ...others.values()].flatMap(({ answer, ...place }) => (isFailure(answer) ? [] : { ...place, answer }));
