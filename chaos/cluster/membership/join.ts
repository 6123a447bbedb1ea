/*
 * Starts a member in a running cluster. It enters as a learner, so a member that never starts cannot cost the cluster
 * its quorum. With a data directory that has joined before, it only starts, so the same call serves as a restart.
 */
import { existsSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { hexOf, type MemberRecord } from "../../../core/index.ts";
import { memberListText } from "../../client/member-names.ts";
import type { MemberFlags } from "../../member/flags/flags.ts";
import { type MemberSetup, RunningMember } from "../../member/lifecycle.ts";
import { within } from "../admin-client.ts";
import { ClusterError, OptionError } from "../cluster-error.ts";
import { addLearner, type Contact, hasPeerUrl, listMembers, type MemberList, promote, remove } from "./changes.ts";
import { storedIdentity, withDefaults } from "./defaults.ts";

/** A restart does not wait longer for its cluster, which may need this member for its quorum. */
const restartCheckMs = 3_000;
const undoMs = 15_000;
const pollMs = 5;
const bootstrapFlags = ["initial-cluster", "force-new-cluster", "discovery-srv", "discovery-endpoints"] as const;

/** Resolves when the member runs; it may not serve yet. If its first start fails, the learner is removed again. */
export async function startJoined(setup: MemberSetup, contact: Contact): Promise<RunningMember> {
  const { explicit } = setup.flags;
  const conflict = bootstrapFlags.find((name) => explicit.has(name));
  if (conflict !== undefined) {
    throw new OptionError(`--${conflict} cannot be used with join, which asks the cluster for its members; remove it`);
  }
  const hasOwnDirectory = explicit.has("name") || explicit.has("data-dir");
  if (hasOwnDirectory && storedIdentity(setup.flags) !== undefined) return restart(setup, contact);
  const before = await listMembers(contact);
  const flags = await withDefaults(withName(setup.flags, before.members));
  checkPlace(flags, before.members);
  try {
    await addLearner(contact, flags.advertisePeerUrls, before);
    setup.log.info("joining the cluster", { name: flags.name, "data-dir": flags.dataDirectory });
    return await RunningMember.start({ ...setup, flags: asNewMember(flags, await listMembers(contact)) });
  } catch (error) {
    const wasListed = before.members.some((member) => hasPeerUrl(member, flags.advertisePeerUrls));
    if (!wasListed && storedIdentity(flags) === undefined) await undoJoin({ ...setup, flags }, contact);
    throw error;
  }
}

/** Waits until the member has caught up and knows that it is a voter. */
export async function becomeVoter(member: RunningMember, contact: Contact): Promise<void> {
  const isVoter = () => member.members.some(({ memberId, isLearner }) => memberId === member.memberId && !isLearner);
  await untilServing(member, contact.signal);
  if (isVoter()) return;
  const voters = member.members.flatMap(({ isLearner, clientUrls }) => (isLearner ? [] : clientUrls));
  await promote({ ...contact, endpoints: [...new Set([...contact.endpoints, ...voters])] }, member.memberId);
  await untilServing(member, contact.signal, isVoter);
}

/** @throws ClusterError if the member ends or the signal aborts first */
export async function untilServing(member: RunningMember, signal: AbortSignal, also = () => true): Promise<void> {
  while (member.state !== "serving" || !also()) {
    if (member.state === "ended") throw new ClusterError("it ended before it was ready");
    if (signal.aborted) {
      const urls = member.flags.advertisePeerUrls.join(",");
      throw new ClusterError(`it was not ready in time; check that a majority runs and can connect to ${urls}`);
    }
    await pause(pollMs);
  }
}

/** Removes the member of a join that failed. A failure is only logged, because the caller reports the first error. */
export async function undoJoin({ flags, log }: MemberSetup, contact: Omit<Contact, "signal">): Promise<void> {
  await within({ timeoutMs: undoMs }, async (signal) => {
    const { members } = await listMembers({ ...contact, signal });
    const own = members.find((member) => hasPeerUrl(member, flags.advertisePeerUrls));
    if (own !== undefined) await remove({ ...contact, signal }, own.memberId, members);
  }).catch((error: Error) =>
    log.error("the cluster may still list this member; remove it with etcdctl member remove", { error: error.message }),
  );
}

async function restart(setup: MemberSetup, contact: Contact): Promise<RunningMember> {
  const { flags, log } = setup;
  const list = await within({ timeoutMs: restartCheckMs, signal: contact.signal }, (signal) =>
    listMembers({ ...contact, signal }, false),
  ).catch((error: Error) => {
    if (error instanceof OptionError) throw error;
    log.warn("starting from the data directory without an answer of the cluster", { error: error.message });
  });
  const stored = storedIdentity(flags);
  if (list !== undefined && !list.members.some(({ memberId }) => memberId === stored?.memberId)) {
    const whose = stored?.clusterId === list.header.clusterId ? "that has left this cluster" : "of another cluster";
    throw new OptionError(
      `${flags.dataDirectory} holds a member ${whose}; give another --data-dir, or move this one aside`,
    );
  }
  return RunningMember.start({ ...setup, flags: await withDefaults(flags) });
}

/** A member without a name gets the next one of m2, m3, … that no member and no directory has. */
function withName(flags: MemberFlags, members: readonly MemberRecord[]): MemberFlags {
  if (flags.explicit.has("name")) return flags;
  for (let number = members.length + 1; ; number++) {
    const name = `m${number}`;
    if (members.some((member) => member.name === name)) continue;
    if (flags.explicit.has("data-dir")) return { ...flags, name };
    if (!existsSync(`${name}.etcd`)) return { ...flags, name, dataDirectory: `${name}.etcd` };
  }
}

const isLocal = (url: string): boolean => /^unix|\/\/(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]):/.test(url);

/** @throws OptionError if the member could not work among these members */
export function checkPlace(
  { name, advertisePeerUrls }: Pick<MemberFlags, "name" | "advertisePeerUrls">,
  members: readonly MemberRecord[],
): void {
  const twin = members.find((it) => it.name === name || (it.name !== "" && hasPeerUrl(it, advertisePeerUrls)));
  if (twin !== undefined) {
    throw new OptionError(
      `member ${memberListText([twin])} has the same ${twin.name === name ? "name" : "peer URL"}; choose another, or, if that member lost its data, first run: etcdctl member remove ${hexOf(twin.memberId)}`,
    );
  }
  const remote = members.flatMap(({ peerUrls }) => peerUrls).find((url) => !isLocal(url));
  if (remote !== undefined && advertisePeerUrls.every(isLocal)) {
    throw new OptionError(
      `the member at ${remote} cannot connect to ${advertisePeerUrls.join(",")}; set --listen-peer-urls and --initial-advertise-peer-urls to an address of this machine`,
    );
  }
}

/** The member that answered comes first: the new member asks the first one, and another may not have applied the change. */
function asNewMember(flags: MemberFlags, { members, header }: MemberList): MemberFlags {
  const initialCluster = members
    .toSorted((a, b) => Number(b.memberId === header.memberId) - Number(a.memberId === header.memberId))
    .map((member) => ({
      name: hasPeerUrl(member, flags.advertisePeerUrls) ? flags.name : hexOf(member.memberId),
      peerUrls: member.peerUrls,
    }));
  return { ...flags, initialCluster, clusterIsNew: false };
}
