/*
 * Prepares TLS before the member starts: reads all files once, so that a missing file is reported immediately, and
 * creates self-signed certificates if required. Returns the settings for incoming connections and the dialler for
 * outgoing ones.
 */
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { MemberFlags } from "./flags/flags.ts";
import type { TlsOptions } from "./flags/tls-flags.ts";
import type { ListenAddress } from "./flags/urls.ts";
import type { Log } from "./log/log.ts";
import { PeerDialler } from "./peers/dial.ts";
import type { TlsBySide } from "./ports/listeners.ts";
import type { PortTls } from "./ports/port.ts";
import { selfSignedPair } from "./ports/self-signed.ts";
import { TlsMaterial } from "./ports/tls-material.ts";

export interface OpenedTls {
  readonly dialler: PeerDialler;
  readonly tlsBySide: TlsBySide;
}

/** @throws StartError that names the invalid file */
export async function openTls(flags: MemberFlags, log: Log): Promise<OpenedTls> {
  const client = await withOwnPair(flags.clientTls, clientAddresses(flags), flags, log);
  const peer = await withOwnPair(flags.peerTls, flags.listenPeer, flags, log);
  const portTls = (tls: TlsOptions): PortTls | undefined => {
    if (tls.certFile === "") return undefined;
    const { certFile, keyFile, trustedCaFile: caFile, crlFile } = tls;
    return { tls, material: new TlsMaterial({ certFile, keyFile, caFile, crlFile }, tls, log), log };
  };
  const own = peer.dialCertFile === "" ? peer : { certFile: peer.dialCertFile, keyFile: peer.dialKeyFile };
  const shown = { certFile: own.certFile, keyFile: own.keyFile, caFile: peer.trustedCaFile, crlFile: "" };
  return {
    dialler: new PeerDialler({
      redirects: flags.peerDial,
      material: new TlsMaterial(shown, peer, log),
      trustAny: isOwnPair(flags.peerTls),
      names: peer,
      trusted: peer.trustedCaFile,
    }),
    tlsBySide: { client: portTls(client), peer: portTls(peer) },
  };
}

const isOwnPair = ({ autoTls, certFile }: TlsOptions): boolean => autoTls && certFile === "";

async function withOwnPair(
  tls: TlsOptions,
  addresses: readonly ListenAddress[],
  { dataDirectory }: Pick<MemberFlags, "dataDirectory">,
  log: Log,
): Promise<TlsOptions> {
  if (!isOwnPair(tls)) {
    if (tls.autoTls) log.warn("ignoring auto TLS because certificate files are given", { side: tls.side });
    return tls;
  }
  const hosts = addresses.flatMap(({ host }) => (isEverywhere(host) ? ownAddresses() : [host]));
  const directory = join(dataDirectory, "fixtures", tls.side);
  return { ...tls, ...(await selfSignedPair(directory, { hosts, years: tls.selfSignedYears, log })) };
}

const clientAddresses = ({ listenClient, listenClientHttp, listenMetrics }: MemberFlags): ListenAddress[] => [
  ...listenClient,
  ...listenClientHttp,
  ...listenMetrics,
];

const isEverywhere = (host: string): boolean => host === "" || host === "0.0.0.0" || host === "::";

const ownAddresses = (): string[] => [
  "localhost",
  ...Object.values(networkInterfaces()).flatMap((found) => (found ?? []).map(({ address }) => address)),
];
