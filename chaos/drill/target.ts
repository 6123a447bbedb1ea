/*
 * The target of a drill: Faultline's own member, a stock etcd binary, another server that a command starts, or a
 * cluster that is already running. The last gets faults only if a file describes its nodes.
 */

import type { FileSystemKind } from "../../scenarios/disk/file-tree.ts";
import { addressOfEndpoint, endpointsOf } from "../client/endpoints.ts";
import { OptionError } from "../cluster/cluster-error.ts";
import type { Command } from "../cluster/link/links.ts";
import { type InitialCluster, jsonLogFlags, type MemberAddresses, memberFlags } from "../cluster/member-flags.ts";
import { etcdCommand, type MemberProgram, stockEtcd } from "../cluster/programs.ts";
import { type NodesFile, readNodesFile } from "./nodes/nodes-file.ts";
import { type ServerTarget, serverCommand, serverTarget } from "./server/template.ts";

export type Target =
  | (MemberProgram & { readonly tls?: boolean; readonly fileSystem?: FileSystemKind })
  | ServerTarget
  /** `host:port` of each member. */
  | { readonly kind: "endpoints"; readonly endpoints: readonly string[]; readonly nodes?: NodesFile };

/** @returns `problem` names the error and the remedy */
export function parseTarget(text: string): Target | { readonly problem: string } {
  if (text === "faultline-tls" || text === "etcd-tls") {
    const plain = parseTarget(text.replace(/-tls$/, ""));
    return "problem" in plain ? plain : overTls(plain);
  }
  if (text === "faultline") return { kind: "faultline" };
  // "command:2379" and "nodes:2379" are endpoints.
  if (/^command:(?!\d+(,|$))/.test(text)) {
    const server = serverTarget(text.slice("command:".length));
    return "problem" in server ? { problem: `--target command: ${server.problem}` } : server;
  }
  if (text === "etcd" || /^nodes:(?!\d+(,|$))/.test(text)) {
    try {
      if (text === "etcd") return stockEtcd();
      const nodes = readNodesFile(text.slice("nodes:".length));
      return { kind: "endpoints", endpoints: nodes.nodes.map(({ endpoint }) => endpoint), nodes };
    } catch (error) {
      if (error instanceof OptionError) return { problem: `--target ${text.split(":")[0]}: ${error.message}` };
      throw error;
    }
  }
  const endpoints = endpointsOf(text).map((it) => (/^https:/i.test(it) ? it : (addressOfEndpoint(it) ?? it)));
  const bad = endpoints.length === 0 ? text : endpoints.find((endpoint) => addressOfEndpoint(endpoint) !== endpoint);
  if (bad !== undefined) {
    return {
      problem: `--target ${text}: "${bad}" is not an endpoint; use faultline, etcd, command:TEMPLATE, nodes:FILE or host:port,host:port,…`,
    };
  }
  return { kind: "endpoints", endpoints };
}

/** The name of the target in histories and reports. */
export function targetName(target: Target): string {
  if (target.kind === "server") return `command:${target.template}`;
  if (target.kind !== "endpoints") return `${target.kind}${target.tls === true ? "-tls" : ""}`;
  return target.nodes === undefined ? target.endpoints.join(",") : `nodes:${target.nodes.path}`;
}

/**
 * Returns the same target with TLS on every port. A running cluster has its own certificates, so that is a `problem`.
 */
export function overTls(target: Target): Target | { readonly problem: string } {
  if (target.kind === "faultline" || target.kind === "etcd") return { ...target, tls: true };
  return {
    problem: "--tls works with --target faultline or etcd only: other servers have their own certificates",
  };
}

/** Returns the command line of one member. */
export function commandOf(
  program: MemberProgram | ServerTarget,
  member: MemberAddresses,
  cluster: InitialCluster & { readonly settings: readonly string[] },
): Command {
  if (program.kind === "server") return serverCommand(program, member, cluster);
  return etcdCommand(program, [...memberFlags(member, cluster), ...jsonLogFlags, ...cluster.settings]);
}
