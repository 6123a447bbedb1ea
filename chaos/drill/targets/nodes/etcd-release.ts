/*
 * Asks an operator's cluster what it runs, and keeps a fault from it that its release cannot repair.
 */
import type { Machines } from "../../../../scenarios/drive/machines.ts";
import { compareReleases } from "../../../../scenarios/findings/etcd-bugs.ts";
import type { Tested } from "../../../../scenarios/history/tested.ts";
import type { Fault } from "../../../../scenarios/plan/faults.ts";
import type { EtcdClient } from "../../../client/client.ts";
import { testedByStatus, versionsOf } from "../running.ts";
import type { NodesFile } from "./file/nodes-file.ts";

const settings = { timeoutMs: 10_000 };
const ownService = "faultlinepb.Cluster";

/** Leaves out what no node has answered. @param clients one for each node, or none */
export async function testedOnNodes({ path, nodes }: NodesFile, clients: readonly EtcdClient[]): Promise<Tested> {
  const [tested, servers, names] = await Promise.all([
    testedByStatus(`nodes:${path}`, clients),
    Promise.all(clients.map(serverOf)),
    Promise.all(clients.map(memberNameOf)),
  ]);
  const server = servers.find((it) => it !== undefined);
  const named = nodes.flatMap(({ name }, at) => (names[at] ? [[name, names[at]] as const] : []));
  return { ...tested, ...(server && { server }), ...(named.length > 0 && { members: Object.fromEntries(named) }) };
}

/** Faultline's member reports a version of etcd. Both refuse a method that does not exist, but etcd lacks its service too. */
async function serverOf(client: EtcdClient): Promise<Tested["server"]> {
  const result = await client.callBytes(`/${ownService}/None`, new Uint8Array(), settings).result;
  if (result.type !== "status" || result.code !== "UNIMPLEMENTED") return undefined;
  return result.text.endsWith(`for service ${ownService}`) ? "faultline" : "etcd";
}

async function memberNameOf(client: EtcdClient): Promise<string | undefined> {
  const list = await client.ask({ type: "memberList", linearizable: false }, settings);
  return list?.members.find(({ memberId }) => memberId === list.header.memberId)?.name;
}

/** Returns a function that says why a fault is skipped. A restored follower serves again only under another leader. */
export async function limitsOfRelease(
  clients: readonly Pick<EtcdClient, "version">[],
): Promise<(fault: Fault) => string | undefined> {
  const old = (await versionsOf(clients)).find((version) => compareReleases(version, "3.3") < 0);
  return ({ fault }) =>
    old !== undefined && (fault === "copyDisk" || fault === "restoreDisk")
      ? `etcd ${old} cannot move its leadership, so a restored member would stay down; restores need etcd 3.3`
      : undefined;
}

/** The same machines, which also skip the faults that `whyNot` gives a reason for. */
export const withLimits = (machines: Machines, whyNot: (fault: Fault) => string | undefined): Machines => ({
  ...machines,
  whyNot: (fault) => whyNot(fault) ?? machines.whyNot(fault),
});
