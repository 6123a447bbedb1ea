/*
 * The endpoints of a cluster that was running before the drill. The drill has only clients, and makes no faults.
 */

import type { Tested } from "../../../scenarios/history/tested.ts";
import { foreignMachines } from "../../../scenarios/run/faults/foreign-machines.ts";
import { EtcdClient } from "../../client/client.ts";
import { needsToken } from "../../cluster/admin-client.ts";
import { ClusterError } from "../../cluster/cluster-error.ts";
import { capabilitiesFrom } from "../../drill/machine/abilities.ts";
import { Cluster, emptyRead } from "../../drill/members/cluster.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import type { OpenTarget, Target } from "../../drill/target.ts";
import { standardElectionTimeoutMs } from "./file/nodes-file.ts";
import { serviceLimitMsOf } from "./observe/health.ts";

const whyNot = "the cluster was running before the drill, which does not control its processes, disks and links";

/** As for a nodes file with etcd's default election timeout. */
const failoverLimit = {
  limitMs: serviceLimitMsOf({ failoverMs: standardElectionTimeoutMs, answersAlone: true }),
  remedy: "if you expect such a gap, set failover-limit in a nodes file, and use --target nodes:FILE",
};

/** @param endpoints `host:port` of each member */
export const runningTarget = (endpoints: readonly string[]): Target => ({
  name: endpoints.join(","),
  startsMembers: false,
  facilities: [],
  abilities: async () => capabilitiesFrom(() => ({ whyNot })),
  fit: (plan) => plan,
  tested: (_members, clients) => testedByStatus(endpoints.join(","), clients),
  open: (options) => open(endpoints, options),
});

async function open(names: readonly string[], options: ClusterOptions): Promise<OpenTarget> {
  dropFlags(options, "the running cluster");
  const cluster = new Cluster({ names }, { clients: names.map((endpoint) => new EtcdClient({ endpoint })) }, options);
  try {
    await Promise.all(cluster.clients.map(checkNeedsNoUser));
    const late = await cluster.untilReady();
    if (late !== undefined) throw new ClusterError(late.problem);
    return {
      cluster,
      foreign: { machines: foreignMachines(names, whyNot) },
      failoverLimit,
      close: () => cluster.close().then(() => ({})),
    };
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** @throws ClusterError if authentication is enabled; a member would refuse its status, and seem to have no leader */
async function checkNeedsNoUser(client: EtcdClient): Promise<void> {
  const result = await client.call({ ...emptyRead, serializable: true }, { timeoutMs: 10_000 }).result;
  if (result.type !== "status" || !needsToken.test(result.text)) return;
  throw new ClusterError(
    `the cluster requires a user (${result.text}); list its endpoints with user and password in a file, and use --target nodes:FILE (see docs/your-nodes.md)`,
  );
}

/** For a program whose flags the drill does not choose: reports each flag of the plan as dropped. */
export function dropFlags({ planned, onSetting }: ClusterOptions, program: string): void {
  for (const given of planned.flatMap(({ flags = [] }) => flags)) onSetting?.({ given, program });
}

/** For a program that tells its version only in its status, if at all. */
export async function testedByStatus(program: string, clients: readonly EtcdClient[]): Promise<Tested> {
  const versions = await versionsOf(clients);
  return { program, ...(versions.length > 0 && { version: versions.join(", ") }), flags: [] };
}

/** Each version that a member reports, once. */
export async function versionsOf(clients: readonly EtcdClient[]): Promise<string[]> {
  const versions = await Promise.all(clients.map((client) => client.version({ timeoutMs: 10_000 })));
  return [...new Set(versions.filter((version) => version !== undefined))].sort();
}
