/*
 * `faultline runbook --print`: reads the operator's names, addresses and paths, and returns the page. The values become
 * parts of shell commands, so characters that a shell interprets are refused.
 */
import { isIP } from "node:net";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { pageOf } from "../../../scenarios/catalog/runbooks/page.ts";
import type { Runbook } from "../../../scenarios/catalog/runbooks/runbook.ts";
import {
  isIpAddress,
  type MemberAddress,
  type OperatorChoices,
  operatorSite,
  sizeMax,
  standardSize,
} from "../../../scenarios/catalog/runbooks/site.ts";

export interface PageFlags {
  readonly members?: string;
  readonly dataDir?: string;
  readonly service?: string;
}

/** @throws UsageError */
export function pageFor(runbook: Runbook, flags: PageFlags, cluster: Pick<OperatorChoices, "program" | "tls">): string {
  const dataDir = flags.dataDir?.replace(/\/+$/, "");
  const service = flags.service?.replace(/\.service$/, "");
  if (dataDir !== undefined && !/^\/[\w./@+-]+$/.test(dataDir)) {
    throw new UsageError(`--data-dir "${flags.dataDir}": give an absolute path of letters, digits and . _ - + @`);
  }
  if (service !== undefined && !/^\w[\w.-]*$/.test(service)) {
    throw new UsageError(`--service "${flags.service}": give a name of letters, digits and . _ -`);
  }
  const given = flags.members === undefined ? { members: [] } : clusterOf(flags.members, runbook);
  return pageOf(runbook, operatorSite({ ...cluster, ...given, dataDir, service }));
}

/** The number of machines in the list determines the size of the cluster. */
function clusterOf(list: string, runbook: Runbook): Pick<OperatorChoices, "members" | "size"> {
  const { name, sizeMin = 1 } = runbook;
  const members = list.split(",").map((entry) => memberOf(entry.trim()));
  const sizes = Array.from({ length: sizeMax - sizeMin + 1 }, (_none, more) => sizeMin + more);
  const size = sizes.find((each) => runbook.roles(each).length === members.length);
  if (size === undefined) {
    const example = runbook.roles(standardSize);
    throw new UsageError(
      `--members names ${members.length}, but ${name} is for clusters of ${sizeMin} to ${sizeMax} members; one of ${standardSize} needs ${example.length}, in this order: ${example.join(", ")}`,
    );
  }
  const roles = runbook.roles(size);
  // A new member may have the name and the host of one that it replaces.
  for (const absent of [/^new /, /^(dead|lost|old) /]) {
    checkDistinct(members.filter((_, position) => !absent.test(roles[position] ?? "")));
  }
  return { members, size };
}

function checkDistinct(members: readonly MemberAddress[]): void {
  for (const field of ["name", "host"] as const) {
    const twice = members.map((member) => member[field]).find((value, position, all) => all.indexOf(value) < position);
    if (twice !== undefined)
      throw new UsageError(`--members has the ${field} ${twice} twice; each member needs its own`);
  }
}

function memberOf(entry: string): MemberAddress {
  const parts = /^(\w[\w.-]*)=(\w[\w.-]*|\[[0-9a-fA-F:]+\])(?::(\d+):(\d+))?$/.exec(entry);
  const [, name, host, client = "2379", peer = "2380"] = parts ?? [];
  const refusal = (problem: string) => new UsageError(`--members: "${entry}" ${problem}`);
  if (name === undefined || host === undefined) {
    throw refusal("is not NAME=HOST or NAME=HOST:CLIENT_PORT:PEER_PORT; for https, add --tls");
  }
  if (isIpAddress(host) && isIP(host.replace(/[[\]]/g, "")) === 0) throw refusal("has an invalid IP address");
  if (["ca", "root", "app"].includes(name))
    throw refusal(`would overwrite the certificate ${name}.crt; use another name`);
  const [clientPort, peerPort] = [Number(client), Number(peer)];
  if (clientPort === peerPort || [clientPort, peerPort].some((port) => port < 1 || port > 65_535)) {
    throw refusal("needs two different ports from 1 to 65535");
  }
  return { name, host, clientPort, peerPort };
}
