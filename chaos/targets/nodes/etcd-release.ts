/*
 * Asks an operator's cluster what it runs, and keeps the faults and calls from it that its release cannot handle.
 */

import type { Request } from "../../../core/index.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { compareReleases } from "../../../scenarios/verdict/signature/etcd-bugs.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { AdminClient } from "../../cluster/admin-client.ts";
import { OptionError } from "../../cluster/cluster-error.ts";
import { testedByStatus, versionsOf } from "./endpoints.ts";
import type { NodesFile } from "./file/nodes-file.ts";
import { LoggedInClient } from "./keys/logged-in-client.ts";

const settings = { timeoutMs: 10_000 };
const ownService = "faultlinepb.Cluster";

/** Leaves out what no node has answered. @param clients one for each node, or none */
export async function testedOnNodes(
  { path, nodes }: { readonly path: string; readonly nodes: readonly { readonly name: string }[] },
  clients: readonly EtcdClient[],
): Promise<Tested> {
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

/** What a drill leaves out if a member is older than etcd 3.3. Each `why` is undefined for all else. */
export class ReleaseLimits {
  readonly #old: string | undefined;
  #refusal: string | undefined;

  constructor(versions: readonly string[]) {
    this.#old = versions.find((version) => compareReleases(version, "3.3") < 0);
  }

  /** A restored follower serves again only under another leader. */
  whyNotFault({ fault }: Fault): string | undefined {
    if (this.#old === undefined || (fault !== "copyDisk" && fault !== "restoreDisk")) return undefined;
    return `etcd ${this.#old} cannot move its leadership, so a restored member would stay down; restores need etcd 3.3`;
  }

  /** Such a member ignores the fields that it does not know, so its answer would look like a violation. */
  readonly whyNotCall = (request: Request): string | undefined => {
    if (this.#old === undefined || request.type !== "txn") return undefined;
    const isNew =
      request.compares.some(({ rangeEnd, operand }) => (rangeEnd?.length ?? 0) > 0 || operand.target === "lease") ||
      [...request.success, ...request.failure].some(({ type }) => type === "txn");
    if (!isNew) return undefined;
    this.#refusal = `etcd ${this.#old} lacks nested transactions, and comparisons of ranges and leases`;
    return this.#refusal;
  };

  /** The calls that were left out so far. */
  get untested(): Untested[] {
    return this.#refusal === undefined ? [] : [{ kind: "setting", name: "transactions", reason: this.#refusal }];
  }
}

/** @throws OptionError if the cluster's release cannot have a fault of these plans */
export async function requireReleaseFor(file: NodesFile, admin: AdminClient, plans: readonly Plan[]): Promise<void> {
  const clients = file.nodes.map(
    ({ endpoint }) => new LoggedInClient(admin.clientOptionsOf(endpoint), file.credentials.user),
  );
  const limits = new ReleaseLimits(await versionsOf(clients));
  for (const client of clients) client.close();
  const [reason] = plans.flatMap(({ faults }) => faults.flatMap(({ fault }) => limits.whyNotFault(fault) ?? []));
  if (reason !== undefined) throw new OptionError(reason);
}
