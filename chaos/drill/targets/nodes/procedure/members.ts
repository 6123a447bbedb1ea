/*
 * Compares the members of an etcd cluster before and after a procedure. A change is a note, and fails no run.
 */
import type { MemberId, MemberRecord } from "../../../../../core/index.ts";
import type { EtcdClient } from "../../../../client/client.ts";
import type { NodesFile } from "../file/nodes-file.ts";

/** What one node has reported. */
export interface MemberView {
  readonly memberId: MemberId;
  readonly version: string | undefined;
  /** Empty for a learner, which refuses that call. */
  readonly members: readonly MemberRecord[];
}

/** In the order of the file. Undefined for a node that has not answered. */
export type MemberViews = readonly (MemberView | undefined)[];

const settings = { timeoutMs: 3_000 };

/** @param clients one for each node, or none if the nodes lack etcd's API */
export function readMembers(clients: readonly EtcdClient[] = []): Promise<MemberViews> {
  return Promise.all(
    clients.map(async (client) => {
      const [status, version, list] = await Promise.all([
        client.ask({ type: "status" }, settings),
        client.version(settings),
        client.ask({ type: "memberList", linearizable: false }, settings),
      ]);
      return status && { memberId: status.header.memberId, version, members: list?.members ?? [] };
    }),
  );
}

/** Returns a sentence for each change of a node, and for each member that is no node of the file. */
export function notesOfMembers(
  { path, nodes }: Pick<NodesFile, "path"> & { readonly nodes: readonly { readonly name: string }[] },
  { before, after }: { readonly before: MemberViews; readonly after: MemberViews },
): string[] {
  const listed = new Map(after.flatMap((view) => view?.members ?? []).map((member) => [member.memberId, member]));
  const changes = nodes.flatMap(({ name }, at) => changesOf(name, { old: before[at], now: after[at], listed }));
  // A node that does not answer may have been replaced, so only its peer URL identifies it.
  const peerUrls = before.flatMap((view, at) => (after[at] === undefined ? (recordOf(view)?.peerUrls ?? []) : []));
  const isOfFile = (member: MemberRecord): boolean =>
    after.some((view) => view?.memberId === member.memberId) || member.peerUrls.some((url) => peerUrls.includes(url));
  const others = [...listed.values()].filter((member) => !isOfFile(member));
  return [
    ...changes,
    ...others.map((member) => `${path} lacks ${memberText(member)}, so the drill has not checked it`),
  ];
}

interface Change {
  readonly old: MemberView | undefined;
  readonly now: MemberView | undefined;
  /** The members that any node lists now. */
  readonly listed: ReadonlyMap<MemberId, MemberRecord>;
}

function changesOf(name: string, { old, now, listed }: Change): string[] {
  if (old === undefined) return [];
  if (now === undefined) {
    const isRemoved = listed.size > 0 && !listed.has(old.memberId);
    return isRemoved ? [`the member ${old.memberId.toString(16)} of ${name} was removed from the cluster`] : [];
  }
  const hasNewVersion = old.version !== undefined && now.version !== undefined && old.version !== now.version;
  return [
    old.memberId !== now.memberId &&
      `${name} was replaced: it was the member ${old.memberId.toString(16)}, and is now ${now.memberId.toString(16)}`,
    hasNewVersion && `${name} had version ${old.version}, and now has ${now.version}`,
    listed.get(now.memberId)?.isLearner === true && `${name} is still a learner; run etcdctl member promote`,
  ].filter((text) => text !== false);
}

const recordOf = (view: MemberView | undefined): MemberRecord | undefined =>
  view?.members.find(({ memberId }) => memberId === view.memberId);

function memberText({ memberId, name, isLearner, clientUrls, peerUrls }: MemberRecord): string {
  const place = name === "" ? `not started, peer ${peerUrls.join(", ")}` : clientUrls.join(", ");
  return `the ${isLearner ? "learner" : "voter"} ${name || memberId.toString(16)} (${place})`;
}
