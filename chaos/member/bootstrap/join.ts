/*
 * Asks other members during a first start: whether a running cluster already knows this member, and which ids it has if
 * it was added to a running cluster.
 *
 * A joining member replays the log from its start, or receives a snapshot. The log does not contain the initial
 * members, so the joining member asks for them too. With a different initial state its member list would differ from
 * that of all others.
 */
import { type ClusterId, clusterIdOf, hexOf, type MemberRecord, memberIdOf } from "../../../core/index.ts";
import type { ClusterEntry } from "../flags/initial-cluster.ts";
import { initialMembersPath } from "../http/handlers.ts";
import type { PeerDialler } from "../peers/dial.ts";
import type { JoinedCluster } from "./data-directory.ts";
import { resolveHosts } from "./resolved-urls.ts";

export interface Asking {
  readonly timeoutMs: number;
  readonly dialler: Pick<PeerDialler, "get">;
}

/**
 * Asks the other listed members for a running cluster. If the cluster already knows this member, its data directory was
 * lost. Starting empty with the same id could then revoke votes and acknowledgements that it gave before.
 *
 * @returns the reason why this member must not start, if any
 */
export async function askRunningCluster(
  members: readonly MemberRecord[],
  own: MemberRecord,
  asking: Asking,
): Promise<string | undefined> {
  const others = members.filter((member) => member.memberId !== own.memberId);
  const answers = await Promise.all(others.map((member) => fetchMembers(member.peerUrls[0] ?? "", asking)));
  for (const running of answers.map((answer) => answer?.members ?? [])) {
    const known = running.find((member) => member.memberId === own.memberId && member.clientUrls.length > 0);
    if (known !== undefined) return bootstrapped(known, running);
  }
  return undefined;
}

/** Finds this member in the cluster that runs at the other listed members. */
export async function joinRunningCluster(
  cluster: readonly ClusterEntry[],
  own: ClusterEntry,
  asking: Asking,
): Promise<JoinedCluster | { readonly problem: string }> {
  const incompatible: string[] = [];
  for (const peerUrl of cluster.flatMap((entry) => (entry === own ? [] : entry.peerUrls))) {
    const running = await fetchMembers(peerUrl, asking);
    if (running === undefined || running.members.length === 0) continue;
    const { members, clusterId } = running;
    const urls = [...cluster, ...members].flatMap((each) => each.peerUrls);
    const addressed = await resolveHosts(urls);
    const isSame = (some: readonly string[], others: readonly string[]): boolean =>
      some.length === others.length && some.every((url) => others.map(addressed).includes(addressed(url)));
    const place = members.find((member) => isSame(member.peerUrls, own.peerUrls));
    // Checked first: the flags of a member that has served for long often contain an outdated member list.
    if (place !== undefined && (place.name !== "" || place.clientUrls.length > 0)) {
      return { problem: bootstrapped(place, members) };
    }
    const mismatch = mismatchOf(cluster, members, isSame);
    if (mismatch !== undefined) {
      return { problem: `error validating peerURLs ${describe(members, clusterId)}: ${mismatch}` };
    }
    if (place === undefined) continue;
    const answer = await asking.dialler.get(peerUrl, initialMembersPath, asking.timeoutMs);
    const founding = answer && membersIn(answer);
    if (founding === undefined) {
      // Without any answer, the link may have failed since the first request.
      if (answer !== undefined) incompatible.push(peerUrl);
      continue;
    }
    return { memberId: place.memberId, clusterId, members, initialMembers: founding.members };
  }
  if (incompatible.length > 0) {
    return {
      problem: `incompatible with current running cluster: ${incompatible.join(", ")} does not report the initial members of its cluster, so it is not a Faultline member (a stock etcd?); restore a snapshot of that cluster into a new one instead`,
    };
  }
  return {
    problem: "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs",
  };
}

/** Checks that both lists contain the same peer URLs. Describes a difference with etcd's message. */
function mismatchOf(
  cluster: readonly ClusterEntry[],
  members: readonly MemberRecord[],
  isSame: (urls: readonly string[], others: readonly string[]) => boolean,
): string | undefined {
  if (cluster.length !== members.length) return "member count is unequal";
  for (const { memberId, peerUrls } of members) {
    if (cluster.some((entry) => isSame(entry.peerUrls, peerUrls))) continue;
    return `PeerURLs: no match found for existing member (${hexOf(memberId)}, [${peerUrls.join(" ")}]), last resolver error (<nil>)`;
  }
  return undefined;
}

/** etcd's message, followed by the commands that bring the member back. */
function bootstrapped(own: MemberRecord, members: readonly MemberRecord[]): string {
  const id = hexOf(own.memberId);
  const refusal = `member ${id} has already been bootstrapped, but this data directory is empty; check --data-dir. If the data is lost`;
  const voters = members.filter((member) => member !== own && !member.isLearner);
  if (voters.length < 2 && !own.isLearner) {
    return `${refusal}, the other members have no quorum to replace this one: follow 'faultline runbook lost-quorum --print'`;
  }
  const etcdctl = `etcdctl --endpoints=${voters.flatMap((member) => member.clientUrls).join(",")}`;
  const add = `member add ${own.name} --peer-urls=${own.peerUrls.join(",")}${own.isLearner ? " --learner" : ""}`;
  return `${refusal}, run '${etcdctl} member remove ${id}' and '${etcdctl} ${add}', then start this member with the settings that the second command prints`;
}

function describe(members: readonly MemberRecord[], clusterId: ClusterId): string {
  const texts = members.map(
    ({ memberId, peerUrls, isLearner, name, clientUrls }) =>
      `&{ID:${hexOf(memberId)} RaftAttributes:{PeerURLs:[${peerUrls.join(" ")}] IsLearner:${isLearner}} Attributes:{Name:${name} ClientURLs:[${clientUrls.join(" ")}]}}`,
  );
  return `{ClusterID:${hexOf(clusterId)} Members:[${texts.join(" ")}] RemovedMemberIDs:[]}`;
}

interface ListedCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly MemberRecord[];
}

async function fetchMembers(peerUrl: string, { dialler, timeoutMs }: Asking): Promise<ListedCluster | undefined> {
  const answer = await dialler.get(peerUrl, "/members", timeoutMs);
  return answer && membersIn(answer);
}

function membersIn(answer: { readonly clusterIdHex: string; readonly text: string }): ListedCluster | undefined {
  if (!/^[0-9a-f]{1,16}$/.test(answer.clusterIdHex)) return undefined;
  // Ids are JSON numbers, which may exceed the range of a JavaScript number.
  const quoted = answer.text.replace(/"id":(\d+)/g, '"id":"$1"');
  try {
    const found = JSON.parse(quoted) as WireMember[];
    return { clusterId: clusterIdOf(BigInt(`0x${answer.clusterIdHex}`)), members: found.map(recordOf) };
  } catch {
    // The server at this URL is not a member.
    return undefined;
  }
}

interface WireMember {
  readonly id: string;
  readonly peerURLs?: readonly string[];
  readonly name?: string;
  readonly clientURLs?: readonly string[];
  readonly isLearner?: boolean;
}

const recordOf = ({ id, peerURLs, name, clientURLs, isLearner }: WireMember): MemberRecord => ({
  memberId: memberIdOf(BigInt(id)),
  name: name ?? "",
  peerUrls: peerURLs ?? [],
  clientUrls: clientURLs ?? [],
  isLearner: isLearner === true,
});
