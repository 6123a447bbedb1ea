/*
 * Chooses the name and the URLs that a user did not set. etcd's default ports would allow only one member on a machine.
 */
import { join } from "node:path";
import { readIdentity, type StoredIdentity } from "../../member/bootstrap/identity.ts";
import type { MemberFlags } from "../../member/flags/flags.ts";
import type { TlsOptions } from "../../member/flags/tls-flags.ts";
import { listenAddresses } from "../../member/flags/urls.ts";
import { ClusterError } from "../cluster-error.ts";
import { freePortPair } from "../link/free-ports.ts";

/** @returns undefined if no member has started on the data directory */
export function storedIdentity({ dataDirectory }: MemberFlags): StoredIdentity | undefined {
  const identity = readIdentity(join(dataDirectory, "member"));
  if (identity !== undefined && "problem" in identity) throw new ClusterError(identity.problem);
  return identity;
}

/**
 * Listen URLs are free ports of 127.0.0.1, and advertised URLs equal the listen URLs. The client port is the peer port
 * minus one. The data directory records the name and the peer URL, so a restart keeps its name and both ports.
 */
export async function withDefaults(flags: MemberFlags): Promise<MemberFlags> {
  const { explicit } = flags;
  const name = (explicit.has("name") ? undefined : storedIdentity(flags)?.name) ?? flags.name;
  const peerPort = storedPeerPort(flags) ?? (await freePortPair()) + 1;
  const hasPeerUrl = explicit.has("initial-advertise-peer-urls");
  const hasClientUrl = explicit.has("advertise-client-urls");
  const listenPeer = hasPeerUrl || explicit.has("listen-peer-urls") ? flags.listenPeer : local(peerPort, flags.peerTls);
  const listenClient = hasClientUrl ? flags.listenClient : local(peerPort - 1, flags.clientTls);
  const advertisePeerUrls = hasPeerUrl ? flags.advertisePeerUrls : listenPeer.map(({ url }) => url);
  return {
    ...flags,
    name,
    listenPeer,
    listenClient,
    advertisePeerUrls,
    advertiseClientUrls: hasClientUrl ? flags.advertiseClientUrls : listenClient.map(({ url }) => url),
    initialCluster: explicit.has("initial-cluster") ? flags.initialCluster : [{ name, peerUrls: advertisePeerUrls }],
  };
}

const local = (port: number, { certFile, autoTls }: TlsOptions) =>
  listenAddresses(`${certFile !== "" || autoTls ? "https" : "http"}://127.0.0.1:${port}`);

/** The port before a peer port that the user chose may belong to another program, so that one does not count. */
function storedPeerPort(flags: MemberFlags): number | undefined {
  const identity = flags.explicit.has("listen-peer-urls") ? undefined : storedIdentity(flags);
  const own = identity && [...identity.contacts, ...identity.members].find((it) => it.memberId === identity.memberId);
  const port = /:(\d+)$/.exec(own?.peerUrls[0] ?? "")?.[1];
  return port === undefined ? undefined : Number(port);
}
