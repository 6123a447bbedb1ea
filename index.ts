/*
 * The entry point `faultline`: real clusters and members for tests and programs. See chaos/cluster/README.md.
 */
export type { Certificates } from "./chaos/cluster/certificates.ts";
export type { ClientOptions, Cluster, ClusterLink, ClusterMember } from "./chaos/cluster/cluster.ts";
export { ClusterError, OptionError } from "./chaos/cluster/cluster-error.ts";
export type { ClusterOptions } from "./chaos/cluster/options.ts";
export { startCluster } from "./chaos/cluster/start-cluster.ts";
export type { User, Users } from "./chaos/cluster/users.ts";
