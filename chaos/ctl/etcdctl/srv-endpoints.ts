/*
 * Reads endpoints from the SRV records of a domain: first those with TLS, then those without.
 */
import { messageOf } from "../../../core/text.ts";
import { systemDns } from "../../member/bootstrap/srv-discovery.ts";
import { badArguments, CtlError } from "../failure.ts";
import { switchOf } from "./arguments.ts";

interface DiscoveryFlags {
  readonly endpoints: readonly string[];
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  readonly insecureDiscovery: string;
}

/**
 * Returns the endpoints of `--endpoints`, or those of the domain if `--discovery-srv` is set. @throws CtlError when DNS
 * lists none
 */
export async function endpointsFrom(flags: DiscoveryFlags, dns = systemDns): Promise<readonly string[]> {
  const { discoverySrv: domain, discoverySrvName: suffix } = flags;
  if (domain === "") return flags.endpoints;
  if (!/^[A-Za-z0-9._-]+$/.test(domain)) throw badArguments(`--discovery-srv: "${domain}" is not a domain name`);
  const takesPlain = switchOf("--insecure-discovery", flags.insecureDiscovery);
  const found: string[] = [];
  const problems: string[] = [];
  for (const [scheme, service] of [
    ["https", "etcd-client-ssl"],
    ["http", "etcd-client"],
  ] as const) {
    const name = `_${service}${suffix === "" ? "" : `-${suffix}`}._tcp.${domain}`;
    try {
      const records = await dns.resolveSrv(name);
      if (scheme === "http" && !takesPlain) {
        problems.push(`${name} lists endpoints without TLS, and --insecure-discovery is false`);
      } else found.push(...records.map((record) => `${scheme}://${record.name.replace(/\.$/, "")}:${record.port}`));
    } catch (error) {
      problems.push(messageOf(error));
    }
  }
  if (found.length === 0) throw new CtlError(`no endpoints from --discovery-srv ${domain}: ${problems.join("; ")}`);
  return found;
}
