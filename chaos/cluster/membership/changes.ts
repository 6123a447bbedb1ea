/*
 * Adds, promotes and removes a member through etcd's API. Each step can be repeated: it succeeds if an earlier attempt
 * has made the change. Source: etcd operations guide, runtime reconfiguration.
 */
import { hexOf, type MemberId, type MemberRecord, memberIdOf, type Refusal, refusals } from "../../../core/index.ts";
import type { Answered } from "../../client/client.ts";
import { memberListText } from "../../client/member-names.ts";
import { type AdminClient, CallError, type Retrying } from "../admin-client.ts";
import { ClusterError } from "../cluster-error.ts";

/** A running cluster and the way to it. */
export interface Contact extends Retrying {
  readonly client: AdminClient;
}

export type MemberList = Answered<{ type: "memberList"; linearizable: boolean }>;

export const listMembers = (contact: Contact, linearizable = true): Promise<MemberList> =>
  contact.client.call({ type: "memberList", linearizable }, contact).catch(failed("list the members"));

export const hasPeerUrl = (member: MemberRecord, urls: readonly string[]): boolean =>
  member.peerUrls.some((url) => urls.includes(url));

/** Adds a learner, unless a member with these URLs is listed. */
export async function addLearner(
  contact: Contact,
  peerUrls: readonly string[],
  { members }: MemberList,
): Promise<void> {
  if (members.some((member) => hasPeerUrl(member, peerUrls))) return;
  const request = { type: "memberAdd", memberId: memberIdOf(0n), peerUrls, isLearner: true } as const;
  await contact.client
    .call(request, contact)
    .catch(doneIf(refusals.peerUrlExists, refusals.memberExists))
    .catch(failed(`add a learner to ${memberListText(members)}`));
}

/** Repeats the request until the learner has caught up. */
export async function promote(contact: Contact, memberId: MemberId): Promise<void> {
  await contact.client
    .call({ type: "memberPromote", memberId }, contact)
    .catch(doneIf(refusals.memberNotLearner))
    .catch(failed(`promote ${hexOf(memberId)}`));
}

/** Asks the other voters first, because a removed member may end before it answers. */
export async function remove(contact: Contact, memberId: MemberId, members: readonly MemberRecord[]): Promise<void> {
  const others = members.filter((member) => member.memberId !== memberId && !member.isLearner);
  if (others.length === 0) {
    throw new ClusterError(`${hexOf(memberId)} is the only voter, so it cannot leave; stop it to end the cluster`);
  }
  const ownUrls = members.find((member) => member.memberId === memberId)?.clientUrls ?? [];
  const given = contact.endpoints.filter((endpoint) => !ownUrls.some((url) => url.endsWith(endpoint)));
  const endpoints = [...new Set([...given, ...others.flatMap(({ clientUrls }) => clientUrls), ...contact.endpoints])];
  await contact.client
    .call({ type: "memberRemove", memberId }, { ...contact, endpoints })
    .catch(doneIf(refusals.memberNotFound))
    .catch(failed(`remove ${hexOf(memberId)}`));
}

const doneIf =
  (...expected: readonly Refusal[]) =>
  (error: unknown): void => {
    if (!(error instanceof CallError && expected.some(({ text }) => text === error.reason))) throw error;
  };

const remedies: readonly (readonly [RegExp, string])[] = [
  [/unhealthy|not enough started|no leader/, "start the members that are down, or remove them first"],
  [/too many learner/, "promote or remove the other learner first"],
  [/not supported for learner/, "give the client URL of a voter"],
  [/user name|permission denied|authentication failed/, "give the name and password of a user with the role root"],
  [/^(?!etcdserver)/, "give the client URL of a running member, with https and certificates if it uses TLS"],
];

const failed =
  (action: string) =>
  (error: unknown): never => {
    if (!(error instanceof CallError)) throw error;
    const remedy = remedies.find(([reason]) => reason.test(error.reason))?.[1];
    throw new ClusterError(`cannot ${action}: ${error.message}${remedy === undefined ? "" : `; ${remedy}`}`);
  };
