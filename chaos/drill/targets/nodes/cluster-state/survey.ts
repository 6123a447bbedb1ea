/*
 * What the members of an etcd cluster have answered at one time, and which node of the file each of them is.
 */
import type { AlarmRecord, ClusterId, MemberId, MemberRecord } from "../../../../../core/index.ts";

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

/**
 * A client URL that a member advertised when it answered at a node of the file. The node's endpoint can differ from it, and a
 * restart can change it.
 */
export interface Address {
  readonly node: string;
  readonly memberId: MemberId;
  readonly url: string;
}

export interface Survey {
  /** All that the nodes have shown since the start. */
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

/** The addresses that a node's answer shows. */
export const addressesOf = (node: string, { memberId, members }: Pick<Serving, "memberId" | "members">): Address[] =>
  members.flatMap((it) => (it.memberId === memberId ? it.clientUrls.map((url) => ({ node, memberId, url })) : []));

/** Returns the name of the node at which the member must serve. Undefined for a new address, and for an unstarted member. */
export function nodeOf(addresses: readonly Address[], { memberId, clientUrls }: MemberRecord): string | undefined {
  const matches = addresses.filter(({ url }) => clientUrls.includes(url));
  const nodes = [...new Set(matches.map(({ node }) => node))];
  // Members on different hosts can all advertise localhost.
  return matches.find((it) => it.memberId === memberId)?.node ?? (nodes.length === 1 ? nodes[0] : undefined);
}
