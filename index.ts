/*
 * The entry point `faultline`: real clusters and members for tests and programs (docs/clients.md), and the parts
 * of a scenario file (docs/faults.md#write-a-scenario) and of a store file (docs/store-files.md).
 */
import type { MemberOptions } from "./chaos/cluster/membership/member-options.ts";
import type { EmbeddedMember, ListedMember } from "./chaos/cluster/membership/start-member.ts";

export type { Certificates } from "./chaos/cluster/certificates.ts";
export type { ClientOptions, Cluster, ClusterLink, ClusterMember } from "./chaos/cluster/cluster.ts";
export { ClusterError, OptionError } from "./chaos/cluster/cluster-error.ts";
export type { Credentials } from "./chaos/cluster/credentials.ts";
export type { ClusterOptions } from "./chaos/cluster/options.ts";
export { startCluster } from "./chaos/cluster/start-cluster.ts";
export type { User, Users } from "./chaos/cluster/users.ts";
export type { Log } from "./chaos/member/log/log.ts";
export {
  type Core,
  type CoreCaller,
  type CoreClient,
  type CoreFile,
  type CoreHost,
  type CoreStore,
  coreStore,
  type Store,
  type StoreNode,
  type StoreNodes,
  setting,
  store,
  type TransactionStep,
} from "./chaos/targets/store/api.ts";
export type { Faultline, ObservedNode, RaftState } from "./scenarios/run/invariants/observed.ts";
export * from "./scenarios/search/authoring/index.ts";
export type { EmbeddedMember, ListedMember, MemberOptions };

/**
 * Starts a member inside this process. It resolves when the member serves; with `join`, when it is a voter of that
 * cluster. The server's code is loaded with the first call.
 *
 * @throws ClusterError with the member's log; the member does not run then
 */
export async function startMember(options: MemberOptions = {}): Promise<EmbeddedMember> {
  return (await import("./chaos/cluster/membership/start-member.ts")).startMember(options);
}
