/*
 * Turns `--target` and the options of its members into a target: Faultline's own member, a stock etcd binary, another
 * server that a command starts, a store without etcd's API, an operator's nodes, or the endpoints of a running cluster.
 */

import { unreachable } from "../../core/index.ts";
import { presentTargetOf } from "../../reports/load/compile-store.ts";
import { fileSystemKinds } from "../../scenarios/plan/hazards.ts";
import { coreTarget, type PlannedTarget } from "../../scenarios/plan/plan.ts";
import { memberFlag } from "../../scenarios/plan/plan-shape.ts";
import { issueText } from "../../scenarios/shape.ts";
import type { TestFolder } from "../../scenarios/targets/folder/folder.ts";
import { builtInStores, namesStore } from "../../scenarios/targets/store/store-name.ts";
import { addressOfEndpoint, endpointsOf } from "../client/endpoints.ts";
import { OptionError } from "../cluster/cluster-error.ts";
import { ownProgram } from "../cluster/own-program.ts";
import { etcdAt, findEtcd } from "../cluster/stock-etcd.ts";
import type { Words } from "../drill/members/cluster-options.ts";
import type { Problem, Target } from "../drill/target.ts";
import { serverTarget } from "./etcd/compatible/server.ts";
import { checkTemplate } from "./etcd/compatible/template.ts";
import { programTarget } from "./etcd/program.ts";
import { folderTarget } from "./folder/folder-target.ts";
import { runningTarget } from "./nodes/endpoints.ts";
import { readNodesFile } from "./nodes/file/nodes-file.ts";
import { nodesTarget } from "./nodes/nodes.ts";
import { observedFile, withProcedure } from "./nodes/procedure/procedure-target.ts";
import { storeNodesTarget } from "./nodes/store-nodes.ts";
import { type CompileStore, loadStore } from "./store/load-store.ts";
import type { BuildGo } from "./store/programs.ts";
import type { LoadedStore } from "./store/store-cluster.ts";
import { storeTarget } from "./store/store-target.ts";

/** The options of `faultline drill` with these names. */
export interface TargetOptions {
  /** How a problem names the option that has chosen a stock etcd. Default: "--target". */
  readonly optionName?: string;
  /** For the target "etcd": this binary in place of the installed one. */
  readonly binary?: string | undefined;
  /** The folder of test commands, if the text names one. */
  readonly folder?: TestFolder | undefined;
  /** The command after `--`. Only an operator's nodes take one. */
  readonly procedure?: Words | undefined;
  readonly tls?: boolean;
  readonly memberFlag?: readonly string[];
  readonly release?: readonly string[];
  readonly fileSystem?: string;
  readonly installed?: boolean;
  /** Absent: only installed programs run. */
  readonly compiler?: Compiler | undefined;
}

/** Compiles Go for this machine. Its methods throw errors for the user. */
interface Compiler {
  readonly packages: BuildGo;
  /** Returns a binary for each release or checkout of a text such as `etcd@3.5.17,3.6.0`. */
  etcd(target: string): Promise<readonly string[]>;
}

/** For the targets with etcd's API. */
export function parseTarget(text: string, options: TargetOptions = {}): Target | Problem {
  try {
    const target = targetOf(text, options);
    return "store" in target ? { problem: `--target ${text}: only faultline drill tests other stores` } : target;
  } catch (error) {
    return problemOf(error);
  }
}

/** For all targets. It runs the file of a store once, to validate it. */
export async function loadTarget(
  text: string,
  options: TargetOptions,
  compile: CompileStore,
): Promise<Target | Problem> {
  try {
    if (text.startsWith("etcd@") && options.compiler) return await compiledEtcd(text, options, options.compiler);
    const target = targetOf(text, options);
    return "store" in target ? target.with(await loadStore(target.store, compile)) : target;
  } catch (error) {
    return problemOf(error);
  }
}

/** The members begin with the first release, and can change to the others. */
async function compiledEtcd(text: string, options: TargetOptions, compiler: Compiler): Promise<Target> {
  const { release = [], installed, tls, fileSystem } = options;
  refuseIf(installed, `--installed compiles nothing, but ${text} needs that; give --target etcd instead`);
  const setup = setupOf(options);
  const given = release.map(releaseAt);
  const [first = "", ...others] = await compiler.etcd(text);
  const flags = [
    ...given.flatMap((binary) => ["--release", binary]),
    ...(fileSystem ? ["--file-system", fileSystem] : []),
    ...(tls ? ["--tls"] : []),
  ];
  const selection = { target: text, options: flags, environment: {} };
  return { ...programTarget(etcdAt(first, [...others, ...given]), setup), selection };
}

/** @throws OptionError */
function setupOf({ memberFlag: flags = [], fileSystem: given, tls = false }: TargetOptions) {
  const fileSystem = fileSystemKinds.find((each) => each === given);
  refuseIf(fileSystem !== given, `--file-system "${given}" is unknown; use ${fileSystemKinds.join(" or ")}`);
  const [issue] = flags.flatMap((flag) => memberFlag(flag, "--member-flag") ?? []);
  if (issue !== undefined) throw new OptionError(issueText(issue));
  return { flags, fileSystem, tls };
}

function problemOf(error: unknown): Problem {
  if (error instanceof OptionError) return { problem: error.message };
  throw error;
}

/** A target that needs the file of a store. */
interface Unloaded {
  readonly store: string;
  with(store: LoadedStore): Target;
}

function targetOf(text: string, options: TargetOptions): Target | Unloaded {
  const { memberFlag: flags = [], release = [] } = options;
  const [, program, overTls] = /^(faultline|etcd)(-tls)?$/.exec(text) ?? [];
  // "command:2379" and "nodes:2379" are endpoints.
  const [, kind, rest = ""] = /^(command|nodes):(?!\d+(?:,|$))(.*)$/s.exec(text) ?? [];
  refuseIf(release.length > 0 && program !== "etcd", "--release works with --target etcd only");
  const { fileSystem, tls } = setupOf(options);
  refuseIf(options.installed && !namesStore(text), `--installed is for a store file with go; leave it out for ${text}`);
  if (program !== undefined) {
    const setup = { flags, fileSystem, tls: tls || overTls !== undefined };
    if (program === "faultline") return programTarget(ownProgram, setup);
    const binary = withPrefix(`${options.optionName ?? "--target"} etcd:`, () => findEtcd(options.binary));
    return programTarget(etcdAt(binary, release.map(releaseAt)), setup);
  }
  refuseIf(options.tls, "--tls works with --target faultline or etcd only: other servers have their own certificates");
  if (kind === "command") {
    refuseIf(flags.length > 0, "--member-flag: write the flags into the command of --target");
    about(kind, () => checkTemplate(rest));
    return serverTarget({ template: rest, fileSystem });
  }
  if (options.folder !== undefined) {
    refuseIf(flags.length > 0, "--member-flag: write the flags into the commands of the folder");
    return folderTarget(options.folder, fileSystem);
  }
  if (namesStore(text)) {
    refuseIf(flags.length > 0, "--member-flag: write the flags into the file of the store");
    const buildGo = options.installed ? undefined : options.compiler?.packages;
    return { store: text, with: (store) => storeTarget(text, store, { fileSystem, buildGo }) };
  }
  refuseIf(flags.length > 0, "--member-flag cannot change a cluster that is already running");
  refuseIf(fileSystem !== undefined, "--file-system cannot change a cluster that is already running");
  if (kind === "nodes") {
    const written = about(kind, () => readNodesFile(rest));
    const { procedure } = options;
    const file = procedure === undefined ? written : observedFile(written);
    const complete = (target: Target): Target => (procedure ? withProcedure(target, file, procedure) : target);
    return file.store === undefined
      ? complete(nodesTarget(file))
      : { store: file.store, with: (store) => complete(storeNodesTarget(file, store)) };
  }
  const endpoints = endpointsOf(text).map((it) => (/^https:/i.test(it) ? it : (addressOfEndpoint(it) ?? it)));
  const bad = endpoints.length === 0 ? text : endpoints.find((endpoint) => addressOfEndpoint(endpoint) !== endpoint);
  refuseIf(
    bad !== undefined,
    `--target ${text}: "${bad}" is not an endpoint; use faultline, etcd, ${builtInStores.join(", ")}, FILE.ts, ./FOLDER, command:TEMPLATE, nodes:FILE or host:port,host:port,…`,
  );
  return runningTarget(endpoints);
}

function refuseIf(isWrong: boolean | undefined, problem: string): void {
  if (isWrong) throw new OptionError(problem);
}

/** Names the flag at the beginning of an OptionError of `body`. */
function withPrefix<Result>(prefix: string, body: () => Result): Result {
  try {
    return body();
  } catch (error) {
    throw error instanceof OptionError ? new OptionError(`${prefix} ${error.message}`) : error;
  }
}

const about = <Result>(kind: string, body: () => Result): Result => withPrefix(`--target ${kind}:`, body);
const releaseAt = (binary: string) =>
  withPrefix("--release", () => findEtcd(binary, "give the path of an etcd binary"));

/** The `--target` of a plan. A drill cannot run the builds of a simulated etcd, so it takes Faultline's members. */
export function defaultTargetOf(target: PlannedTarget = coreTarget): string {
  switch (target.kind) {
    case "core":
    case "etcd":
      return "faultline";
    case "store":
      return presentTargetOf(target.store);
    case "folder":
      return target.folder.target;
    default:
      return unreachable(target);
  }
}
