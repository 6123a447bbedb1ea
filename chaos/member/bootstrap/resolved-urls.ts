/*
 * Compares URLs by address: one list may have a host name where the other one has its address.
 */
import { isIP } from "node:net";
import { bootstrapProblem, type ClusterFlags } from "../flags/initial-cluster.ts";
import { isSecureUrl, isUnixUrl, urlParts } from "../flags/urls.ts";
import { type Dns, systemDns } from "./srv-discovery.ts";

/**
 * Returns a function that replaces the host name of a URL by its address. Of several addresses it takes the one that
 * another URL contains. Names that cannot be resolved stay,
 * because the member that they belong to may not run yet.
 */
export async function resolveHosts(urls: readonly string[], dns: Dns = systemDns): Promise<(url: string) => string> {
  const resolved = new Map<string, string>();
  const hostOf = (url: string): string => urlParts(url).host;
  const tcp = [...new Set(urls)].filter((url) => !isUnixUrl(url));
  const given = new Set(tcp.map(hostOf).filter((host) => isIP(host) !== 0));
  await Promise.all(
    tcp.map(async (text) => {
      const { host, port } = urlParts(text);
      const addresses = isIP(host) !== 0 ? [host] : await dns.addressesOf(host).catch((): string[] => []);
      const address = addresses.find((each) => given.has(each)) ?? addresses[0];
      if (address === undefined) return;
      const scheme = isSecureUrl(text) ? "https" : "http";
      resolved.set(text, `${scheme}://${isIP(address) === 6 ? `[${address}]` : address}:${port}`);
    }),
  );
  return (url) => resolved.get(url) ?? url;
}

/** Like `bootstrapProblem`, but resolves host names if the lists differ. */
export async function resolvedBootstrapProblem(flags: ClusterFlags, dns: Dns = systemDns): Promise<string | undefined> {
  const problem = bootstrapProblem(flags);
  const { initialCluster, advertisePeerUrls } = flags;
  if (problem === undefined || "problem" in initialCluster) return problem;
  const addressed = await resolveHosts([...advertisePeerUrls, ...initialCluster.flatMap((each) => each.peerUrls)], dns);
  const resolved = bootstrapProblem({
    ...flags,
    advertisePeerUrls: advertisePeerUrls.map(addressed),
    initialCluster: initialCluster.map(({ name, peerUrls }) => ({ name, peerUrls: peerUrls.map(addressed) })),
  });
  return resolved === undefined ? undefined : problem;
}
