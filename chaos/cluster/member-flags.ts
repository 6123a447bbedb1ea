/*
 * The flags that give a member its place in a cluster. Faultline's member and a stock etcd take the same ones.
 */
import { type Certificates, tlsFlags } from "./certificates.ts";

export interface MemberAddresses {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  /** Where the process listens for peers, and the address that it advertises: the proxy in front of it, if any. */
  readonly peerListenUrl: string;
  readonly peerUrl: string;
}

export interface InitialCluster {
  /** The initial members, or all current ones when a member joins. */
  readonly members: readonly Pick<MemberAddresses, "name" | "peerUrl">[];
  readonly state: "new" | "existing";
  readonly token: string;
  /** Absent: no TLS. */
  readonly certificates?: Certificates | undefined;
}

/** The flags that `memberFlags` sets, except those for TLS. */
export const placeFlagNames = [
  "name",
  "data-dir",
  "listen-client-urls",
  "advertise-client-urls",
  "listen-peer-urls",
  "initial-advertise-peer-urls",
  "initial-cluster",
  "initial-cluster-token",
  "initial-cluster-state",
] as const;

export function memberFlags(member: MemberAddresses, cluster: InitialCluster): string[] {
  const values = {
    name: member.name,
    "data-dir": member.dataDir,
    "listen-client-urls": member.clientUrl,
    "advertise-client-urls": member.clientUrl,
    "listen-peer-urls": member.peerListenUrl,
    "initial-advertise-peer-urls": member.peerUrl,
    "initial-cluster": cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
    "initial-cluster-token": cluster.token,
    "initial-cluster-state": cluster.state,
  };
  return [
    ...placeFlagNames.map((name) => `--${name}=${values[name]}`),
    ...(cluster.certificates === undefined ? [] : tlsFlags(cluster.certificates)),
  ];
}
