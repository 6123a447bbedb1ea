/*
 * Finds the members of a new cluster in DNS: the SRV records of a domain contain their peer URLs. A member recognizes
 * its own record by the address. Used only for a first start.
 */

import { lookup, resolveSrv } from "node:dns/promises";
import { isIP } from "node:net";
import { messageOf } from "../../../core/text.ts";
import type { SrvDomain } from "../flags/discovery-flags.ts";
import type { ClusterEntry } from "../flags/initial-cluster.ts";
import { urlParts } from "../flags/urls.ts";
import type { Log } from "../log/log.ts";
import { StartError } from "../start-error.ts";

/** The required part of DNS, replaceable in tests. */
export interface Dns {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** Returns all addresses of a host. */
  addressesOf(host: string): Promise<readonly string[]>;
}

export const systemDns: Dns = {
  resolveSrv,
  addressesOf: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
};

/**
 * Returns the equivalent of --initial-cluster. Other members get numbers as names, because their names do not matter.
 *
 * @throws StartError with etcd's message if there are no records, or none of this member
 */
export async function membersFromSrv(
  { domain, suffix }: SrvDomain,
  own: { readonly name: string; readonly advertisePeerUrls: readonly string[]; readonly log: Log },
  dns: Dns = systemDns,
): Promise<ClusterEntry[]> {
  const ownAddresses = new Map<string, string>();
  for (const url of own.advertisePeerUrls) {
    const { host, port } = urlParts(url);
    for (const address of await addressesWithPort(host, Number(port), dns)) ownAddresses.set(address, url);
  }
  const found: { name: string; url: string }[] = [];
  const problems: string[] = [];
  let others = 0;
  for (const [scheme, service] of [
    ["https", `etcd-server-ssl${suffix === "" ? "" : `-${suffix}`}`],
    ["http", `etcd-server${suffix === "" ? "" : `-${suffix}`}`],
  ] as const) {
    try {
      for (const { name: target, port } of sorted(await dns.resolveSrv(`_${service}._tcp.${domain}`))) {
        const host = target.replace(/\.$/, "");
        const url = `${scheme}://${host}:${port}`;
        const addresses = await addressesWithPort(host, port, dns);
        const mine = addresses.map((address) => ownAddresses.get(address)).find((url) => url !== undefined);
        if (mine !== undefined && !mine.startsWith(`${scheme}:`)) {
          problems.push(`bootstrap at ${url} from DNS for ${service} has scheme mismatch with expected peer ${mine}`);
        } else found.push({ name: mine === undefined ? String(others++) : own.name, url });
      }
    } catch (error) {
      problems.push(`error querying DNS SRV records for _${service} ${messageOf(error)}`);
    }
  }
  if (found.length === 0) throw new StartError("discovery failed", problems.join("; "));
  if (!found.some(({ name }) => name === own.name)) {
    throw new StartError(
      "discovery failed",
      `cannot find local etcd member "${own.name}" in SRV records${problems.length === 0 ? "" : ` (${problems.join("; ")})`}`,
    );
  }
  own.log.info("got bootstrap from DNS", { domain, members: found.map(({ name, url }) => `${name}=${url}`) });
  const urlsByName = new Map<string, string[]>();
  for (const { name, url } of found) urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  return [...urlsByName].map(([name, peerUrls]) => ({ name, peerUrls }));
}

/** Returns all addresses of the host, each with the port. Returns none if the host cannot be resolved. */
async function addressesWithPort(host: string, port: number, dns: Dns): Promise<string[]> {
  const bare = host.replace(/^\[|\]$/g, "");
  if (isIP(bare) !== 0) return [`${bare} ${port}`];
  try {
    return (await dns.addressesOf(bare)).map((address) => `${address} ${port}`);
  } catch {
    // The host may belong to a member that is not running yet. If it is this member's, the missing record is reported
    // later.
    return [];
  }
}

/** DNS returns records in any order, but the numbers must not depend on it. */
const sorted = <Entry extends { readonly name: string; readonly port: number }>(entries: readonly Entry[]): Entry[] =>
  [...entries].sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : a.port - b.port));
