/*
 * The command line of a server that is neither Faultline nor etcd, with placeholders for what a drill chooses.
 */

import { didYouMean } from "../../../../scenarios/similar-names.ts";
import { OptionError } from "../../../cluster/cluster-error.ts";
import type { Command } from "../../../cluster/link/links.ts";
import {
  type InitialCluster,
  type MemberAddresses,
  memberFlags,
  placeFlagNames,
} from "../../../cluster/member-flags.ts";
import { fillShellCommand, placeholdersIn } from "../../../cluster/process/placeholders.ts";
import type { Environment } from "../../../cluster/programs.ts";

type Fill = (member: MemberAddresses, cluster: InitialCluster) => string | readonly string[];

const placeholders: ReadonlyMap<string, Fill> = new Map<string, Fill>([
  ["name", ({ name }) => name],
  ["data-dir", ({ dataDir }) => dataDir],
  ["client-url", ({ clientUrl }) => clientUrl],
  ["client-address", ({ clientUrl }) => new URL(clientUrl).host],
  ["client-port", ({ clientUrl }) => new URL(clientUrl).port],
  ["listen-peer-url", ({ peerListenUrl }) => peerListenUrl],
  ["peer-url", ({ peerUrl }) => peerUrl],
  ["initial-cluster", (_member, { members }) => members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")],
  ["initial-cluster-state", (_member, { state }) => state],
  ["etcd-flags", memberFlags],
]);

/** @throws OptionError */
export function checkTemplate(template: string): void {
  const used = placeholdersIn(template);
  const known = [...placeholders.keys()];
  const unknown = used.find((name) => !placeholders.has(name));
  if (unknown !== undefined) {
    throw new OptionError(`{${unknown}} is no placeholder; ${didYouMean(unknown, known, `use ${known.join(", ")}`)}`);
  }
  if (!used.some((name) => /^(?:client-|etcd-flags)/.test(name))) {
    throw new OptionError("the command must tell the server where to listen; add {client-address} or {client-url}");
  }
  if (!used.includes("data-dir") && !used.includes("etcd-flags")) {
    throw new OptionError("each run needs an empty store; add {data-dir} to the command");
  }
}

/** Whether several processes of the server form a cluster. Otherwise each run has one process. */
export const formsCluster = (template: string): boolean =>
  placeholdersIn(template).some((name) => name === "initial-cluster" || name === "etcd-flags");

/** The shell only splits the words. The server replaces it, so that the drill's signals reach the server. */
export function serverCommand(template: string, member: MemberAddresses, cluster: InitialCluster): Command {
  const line = fillShellCommand(template, (name) => placeholders.get(name)?.(member, cluster));
  // etcd refuses a variable beside its flag, and ignores all flags beside a configuration file.
  const flags = [...placeFlagNames, "config-file", ...(line.match(/(?<=\s--?)[a-z][a-z\d-]*/g) ?? [])];
  const variables = new Set(flags.map((flag) => `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`));
  const unset = [...variables].filter((name) => name in process.env).map((name) => `-u ${name} `);
  return { command: "/bin/sh", args: ["-c", `exec env ${unset.join("")}${line}`] };
}

/** The user's environment. The members must reach each other without the user's proxy. */
export function serverEnvironment({ members }: InitialCluster): Environment {
  const { no_proxy: lower, NO_PROXY: upper } = process.env;
  const hosts = new Set([lower || upper || [], members.map(({ peerUrl }) => new URL(peerUrl).hostname)].flat());
  return { ...process.env, no_proxy: [...hosts].join(), NO_PROXY: [...hosts].join() };
}
