/*
 * `faultline etcd --members N`: runs a temporary cluster until Ctrl-C. Standard output has one line, the endpoints, so
 * that a script in any language can wait for that line and use it.
 */

import { once } from "node:events";
import { flag, localTargets, namesEtcdBuild, targetFlag } from "../../../reports/campaign/flags.ts";
import { newCommand, runVerb, wholeNumber } from "../../../reports/host/command.ts";
import { exitCodes, UsageError } from "../../../reports/host/exit-code.ts";
import type { Cluster, ClusterMember } from "../../cluster/cluster.ts";
import { ClusterError, OptionError } from "../../cluster/cluster-error.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import { crashReason } from "../../cluster/process/crash-reason.ts";
import { Interruption } from "../../cluster/process/interruption.ts";
import { startCluster } from "../../cluster/start-cluster.ts";
import type { CompileEtcd } from "../../cluster/stock-etcd.ts";

interface Flags<Target> {
  readonly members: number;
  readonly target: Target;
  readonly tls?: boolean;
  readonly rootPassword?: string;
}

/** @param compileEtcd absent in the program faultline-etcd */
export function run(argv: readonly string[], compileEtcd?: CompileEtcd): Promise<number> {
  // etcd's flags may have one dash.
  const words = argv.map((word) => word.replace(/^-(?=[a-z]{2})/, "--"));
  const program = newCommand("faultline etcd")
    .description("run a temporary cluster on free ports and print its endpoints; Ctrl-C ends it and deletes its data")
    .argument("[flags...]", "flags of etcd, for every member")
    .requiredOption("--members <n>", "number of members", wholeNumber({ min: 1, max: 9 }))
    .addOption(
      targetFlag(localTargets.filter((form) => form !== "build" || compileEtcd !== undefined)).default("faultline"),
    )
    .addOption(flag("--tls"))
    .option("--root-password <password>", "enable authentication, with this password for the user root")
    .allowUnknownOption();
  return runVerb(program, words, async (flags: readonly string[], given: Flags<"faultline" | "etcd">) => {
    const binary = namesEtcdBuild(given.target) ? await compileEtcd?.(given.target, "etcd") : undefined;
    return serve(flags, { ...given, target: binary === undefined ? given.target : { binary } });
  });
}

async function serve(
  flags: readonly string[],
  { rootPassword: password, ...options }: Flags<NonNullable<ClusterOptions["target"]>>,
): Promise<number> {
  const interruption = new Interruption();
  const { signal } = interruption;
  const interrupted = once(signal, "abort");
  try {
    const users = password === undefined ? {} : { users: { root: { password } } };
    const cluster = await startCluster({ ...options, ...users, flags, linkFaults: false, signal });
    describe(cluster);
    await Promise.race([interrupted, Promise.all(cluster.members.map((member) => reportEnd(member, signal)))]);
    await cluster.close();
    return signal.aborted ? exitCodes.passed : exitCodes.failed;
  } catch (error) {
    return signal.aborted ? exitCodes.interrupted : reportClusterError(error);
  } finally {
    interruption.close();
  }
}

/** @returns the exit code @throws errors that `runVerb` reports */
export function reportClusterError(error: unknown): number {
  if (error instanceof OptionError) throw new UsageError(error.message);
  if (!(error instanceof ClusterError)) throw error;
  process.stderr.write(`faultline: ${error.message}\n`);
  return exitCodes.failed;
}

function describe({ members, certificates: files, endpoints }: Cluster): void {
  const lines = [
    ...members.map(({ name, endpoint, pid, logFile }) => `${name}  ${endpoint}  pid ${pid}  log ${logFile}`),
    ...(files === undefined ? [] : [`--cacert ${files.caFile} --cert ${files.certFile} --key ${files.keyFile}`]),
    "Ctrl-C ends the members and deletes their data.",
  ];
  process.stderr.write(`${lines.join("\n")}\n`);
  process.stdout.write(`${endpoints.join(",")}\n`);
}

/** The other members continue: the user may have killed this one to test a client. */
async function reportEnd(member: ClusterMember, signal: AbortSignal): Promise<void> {
  const how = await member.ended();
  const reason = how.startsWith("SIG") ? "" : `: ${crashReason(member.logFile) ?? "its log is empty"}`;
  if (!signal.aborted) process.stderr.write(`faultline: ${member.name} ended (${how})${reason}\n`);
}
