/*
 * The target of a drill: Faultline's own member, a stock etcd binary, or a cluster that is already running. The first
 * two take the same flags, so a drill treats both as black boxes. For the third, the drill has no process to signal.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { PlannedMember } from "../../scenarios/plan.ts";
import { type DrillCertificates, tlsFlags } from "../cluster/certificates.ts";

export type Target =
  | { readonly kind: "faultline"; readonly tls?: boolean }
  | { readonly kind: "etcd"; readonly binary: string; readonly tls?: boolean }
  /** `host:port` of each member. */
  | { readonly kind: "endpoints"; readonly endpoints: readonly string[] };

export const stockEtcdBinary = "/usr/bin/etcd";

/** @returns `problem` names the error and the remedy */
export function parseTarget(text: string): Target | { readonly problem: string } {
  if (text === "faultline-tls" || text === "etcd-tls") {
    const plain = parseTarget(text.replace(/-tls$/, ""));
    return "problem" in plain ? plain : overTls(plain);
  }
  if (text === "faultline") return { kind: "faultline" };
  if (text === "etcd") {
    const binary = process.env["FAULTLINE_ETCD"] ?? stockEtcdBinary;
    if (existsSync(binary)) return { kind: "etcd", binary };
    return {
      problem: `--target etcd: ${binary} does not exist; install etcd-server or set FAULTLINE_ETCD to the binary`,
    };
  }
  const endpoints = text.split(",").map((endpoint) => endpoint.trim().replace(/^http:\/\//, ""));
  const bad = endpoints.find((endpoint) => !/^[^\s:/]+:\d{1,5}$/.test(endpoint));
  if (bad !== undefined) {
    return { problem: `--target ${text}: "${bad}" is not an endpoint; use faultline, etcd or host:port,host:port,…` };
  }
  return { kind: "endpoints", endpoints };
}

/** The name of the target in histories and reports. */
export const targetName = (target: Target): string =>
  target.kind === "endpoints" ? target.endpoints.join(",") : `${target.kind}${target.tls === true ? "-tls" : ""}`;

/**
 * Returns the same target with TLS on every port. A running cluster has its own certificates, so that is a `problem`.
 */
export function overTls(target: Target): Target | { readonly problem: string } {
  if (target.kind !== "endpoints") return { ...target, tls: true };
  return {
    problem: "--tls works with --target faultline or etcd only: a running cluster has its own certificates",
  };
}

export interface MemberAddresses {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  /** Where the process listens for peers, and the address that it advertises: the proxy in front of it. */
  readonly peerListenUrl: string;
  readonly peerUrl: string;
}

/** Returns the command line of one member. */
export function commandOf(
  target: Exclude<Target, { kind: "endpoints" }>,
  member: MemberAddresses,
  cluster: {
    /** The members in `--initial-cluster`: the initial ones, or all current ones when it joins. */
    readonly members: readonly MemberAddresses[];
    readonly state: "new" | "existing";
    readonly token: string;
    readonly planned: PlannedMember;
    /** undefined: no TLS. */
    readonly certificates: DrillCertificates | undefined;
  },
): { readonly command: string; readonly args: readonly string[] } {
  const flags = [
    `--name=${member.name}`,
    `--data-dir=${member.dataDir}`,
    `--listen-client-urls=${member.clientUrl}`,
    `--advertise-client-urls=${member.clientUrl}`,
    `--listen-peer-urls=${member.peerListenUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
    `--initial-cluster=${cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")}`,
    `--initial-cluster-token=${cluster.token}`,
    `--initial-cluster-state=${cluster.state}`,
    "--logger=zap",
    "--log-outputs=stderr",
    ...(cluster.certificates === undefined ? [] : tlsFlags(cluster.certificates)),
    ...configFlags(cluster.planned, target.kind === "etcd" ? etcdFlagNames : ourFlagNames),
  ];
  if (target.kind === "etcd") return { command: target.binary, args: flags };
  return { command: process.execPath, args: [...ourEntry(), "etcd", ...flags] };
}

/** The entry point of this program: the compiled file if this file is compiled, otherwise the source. */
function ourEntry(): string[] {
  const compiled = import.meta.url.endsWith(".js");
  const entry = fileURLToPath(new URL(compiled ? "../../faultline.js" : "../../faultline.ts", import.meta.url));
  return compiled ? [entry] : ["--import", createRequire(import.meta.url).resolve("tsx"), entry];
}

/** Converts a planned config into etcd's flags. Fields without a flag exist only in the simulator. */
function configFlags(planned: PlannedMember, flagNames: typeof etcdFlagNames): string[] {
  const config: PlannedMember["config"] = { tickMs: 100, electionTicks: 10, preVote: true, ...planned.config };
  const tickMs = Number(config["tickMs"]);
  const flags = [`--heartbeat-interval=${tickMs}`, `--election-timeout=${tickMs * Number(config["electionTicks"])}`];
  for (const [field, flag, unit = ""] of flagNames) {
    const value = config[field];
    if (value !== undefined) flags.push(`--${flag}=${value}${unit}`);
  }
  return flags;
}
const etcdFlagNames: readonly (readonly [field: string, flag: string, unit?: "ms"])[] = [
  ["preVote", "pre-vote"],
  ["snapshotEntries", "snapshot-count"],
  ["requestBytesMax", "max-request-bytes"],
  ["txnOperationsMax", "max-txn-ops"],
  ["quotaBytes", "quota-backend-bytes"],
  ["strictReconfig", "strict-reconfig-check"],
  ["corruptCheckMs", "experimental-corrupt-check-time", "ms"],
];
const ourFlagNames: typeof etcdFlagNames = [
  ...etcdFlagNames,
  ["leaseReads", "lease-reads"],
  ["promoteLearners", "promote-learners"],
  ["leaseAllowanceTicks", "lease-allowance-ticks"],
  ["learnersMax", "max-learners"],
  ["leaseCheckpoints", "experimental-enable-lease-checkpoint"],
  ["leaseCheckpointMs", "lease-checkpoint-interval", "ms"],
];
