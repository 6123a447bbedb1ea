/*
 * The target of a store file: the drill starts the store's nodes on this machine, and calls them through the file.
 */

import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { assert } from "../../../core/index.ts";
import { withoutFiles } from "../../../scenarios/check/evidence.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import { termsOfStore } from "../../../scenarios/plan/budget-limits.ts";
import type { Ability } from "../../../scenarios/plan/faults/abilities.ts";
import type { Baseline } from "../../../scenarios/plan/plan.ts";
import { survives } from "../../../scenarios/targets/store/contract.ts";
import { contractLinesOf } from "../../../scenarios/targets/store/contract-text.ts";
import { identityAt, probeKey } from "../../../scenarios/targets/store/facts.ts";
import { startMsOf } from "../../../scenarios/targets/store/limits.ts";
import { storeScenario } from "../../../scenarios/targets/store/search/store-scenario.ts";
import type { StoreFault, StoreNodes } from "../../../scenarios/targets/store/store.ts";
import { storeFitting } from "../../../scenarios/targets/store/store-fitting.ts";
import { editableFileOf } from "../../../scenarios/targets/store/store-name.ts";
import { withBaseline } from "../../../scenarios/targets/store/trial/baseline.ts";
import { trialOf } from "../../../scenarios/targets/store/trial/trial.ts";
import { lastingPromiseOf } from "../../../scenarios/workloads/workload.ts";
import { OptionError } from "../../cluster/cluster-error.ts";
import { freePorts } from "../../cluster/link/free-ports.ts";
import type { Command } from "../../cluster/link/links.ts";
import { createTemporaryDirectory } from "../../cluster/process/temporary-directory.ts";
import type { Answer, Capabilities, NetworkKind } from "../../drill/machine/abilities.ts";
import { probeWallClockOf } from "../../drill/machine/wall-clock.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import type { Launcher, MemberProcesses, MemberSetup } from "../../drill/members/member-processes.ts";
import type { OpenTarget, Target } from "../../drill/target.ts";
import { seededRandom } from "../../member/random.ts";
import { openMembers } from "../local.ts";
import { localAbilities } from "../local-abilities.ts";
import { oneAtATime } from "./one-at-a-time.ts";
import { callBeforeStart, type EarlyCalls, refuseOtherServer } from "./other-server.ts";
import { type BuildGo, StorePrograms } from "./programs.ts";
import { type LoadedStore, StoreCluster } from "./store-cluster.ts";
import { loadMs, onThisMachine } from "./store-process.ts";

type Setup = Pick<MemberSetup, "fileSystem">;

interface Given extends Setup {
  /** Absent: the nodes run installed programs, also if the file has `go`. */
  readonly buildGo?: BuildGo | undefined;
}

/** What the runs so far have shown. The trial comes first, so all later steps can depend on it. */
interface Known {
  readonly programs: StorePrograms;
  early?: EarlyCalls;
  baseline?: Baseline | undefined;
  /** Whether the last cluster had files in its directories when it was ready. Absent: none was ready yet. */
  hasFiles?: boolean;
}

/** @param name the text of `--target` @throws OptionError */
export function storeTarget(name: string, store: LoadedStore, { buildGo, ...setup }: Given): Target {
  if (store.isCore) {
    const remedy = "use faultline sim, or give the store file of a server around that core";
    throw new OptionError(`${store.file.name} names a core, which has no process to drill; ${remedy}`);
  }
  if (!store.has.includes("start")) {
    throw new OptionError(`${store.file.name}: store.start: is missing; add it, or name the file in a nodes file`);
  }
  const programs = new StorePrograms(store);
  const known: Known = { programs };
  const options = [
    ...(setup.fileSystem ? ["--file-system", setup.fileSystem] : []),
    ...(store.go !== undefined && buildGo === undefined ? ["--installed"] : []),
  ];
  const trial = trialOf({ ...store, target: name }, seededRandom);
  const warning = `${store.file.name}: no node has a file in its directory after a write, so power losses and disk faults test nothing; in start, make it the server's data directory`;
  let tested: Promise<Tested> | undefined;
  const testedOnce = (): Promise<Tested> => (tested ??= programs.tested(name));
  return {
    shortName: basename(store.file.name).replace(/\.\w+$/, ""),
    selection: { options, environment: {} },
    startsMembers: true,
    facilities: [],
    prefersNamespaces: store.nodes > 1,
    searchScenario: storeScenario(store, OptionError),
    trial: {
      ...trial,
      judge(run) {
        known.baseline ??= run.baseline;
        return trial.judge(run) ?? (needsFiles(store) && known.hasFiles === false ? { warning } : undefined);
      },
    },
    contract: contractLinesOf(store, trial.plans[0].checks),
    possibleAbilities,
    async build() {
      if (store.go !== undefined && buildGo !== undefined) programs.built = await buildGo(name, store.go);
    },
    abilities: (network) => abilitiesOf(store, network, [...programs.used]),
    programFiles: () => [...programs.used, ...programs.named, ...programs.built.map(({ path }) => path)],
    ...storeFitting(name, store, seededRandom),
    fit: (plan) => storeFitting(name, withBaseline(store, known.baseline), seededRandom).fit(plan),
    tested: () => testedOnce(),
    open: oneAtATime(
      () => known.early?.hasFixedPorts === true,
      (cluster) =>
        testedOnce().then(() =>
          open(
            { ...withBaseline(store, known.baseline), file: { ...store.file, planned: cluster.settings } },
            { ...setup, known },
            cluster,
          ),
        ),
    ),
  };
}

const needsFiles = (store: LoadedStore): boolean =>
  lastingPromiseOf(store) !== undefined && survives(store, "powerLoss");

const possibleAbilities: readonly Ability[] = [
  ...(["processes", "cut", "loss", "delay", "slowLinks", "clog", "breaks", "clockJump"] as const),
  ...(["powerLoss", "fullDisk", "failingSync", "slowSync", "diskDamage", "operations", "clients"] as const),
];

const excluded = { whyNot: "the store file excludes it" };

const withoutDiskFaults = "name powerLoss, slowDisk and failingDisk in except";

/** The abilities that only one kind of fault needs. */
const abilitiesOfFaults: readonly (readonly [StoreFault, readonly Ability[]])[] = [
  ["powerLoss", ["powerLoss"]],
  ["slowDisk", ["slowSync"]],
  ["failingDisk", ["failingSync", "fullDisk"]],
];

async function abilitiesOf(
  store: LoadedStore,
  network: NetworkKind,
  programs: readonly string[],
): Promise<Capabilities> {
  const all = await localAbilities(undefined, network);
  const noLinks = {
    whyNot: store.nodes === 1 ? "a sole node has no links" : "the links of a store need --network netns",
  };
  const links =
    store.nodes > 1 && network === "netns"
      ? { breaks: all.delay }
      : { cut: noLinks, loss: noLinks, delay: noLinks, clog: noLinks, slowLinks: noLinks, breaks: noLinks };
  const ofEtcd = { whyNot: "the drill does not know the files or the API of this store" };
  const excepted = abilitiesOfFaults.flatMap(([kind, names]) =>
    survives(store, kind) ? [] : names.map((name) => [name, excluded] as const),
  );
  return {
    ...all,
    ...Object.fromEntries(excepted),
    ...links,
    clockJump: await clockOf(store, programs),
    diskDamage: store.survivesDamage?.length
      ? { how: "the drill changes the files of a node while it is down" }
      : { whyNot: "the file has no survivesDamage" },
    operations: store.operations ? { how: "the functions of the file" } : { whyNot: "the file has no operations" },
    clients: { how: "the drill closes a socket of the client" },
    oldDisk: ofEtcd,
    valueFlip: ofEtcd,
    manyChanges: ofEtcd,
    otherRelease: ofEtcd,
    failpoints: ofEtcd,
  };
}

async function clockOf(store: LoadedStore, programs: readonly string[]): Promise<Answer> {
  if (!survives(store, "clockJump")) return excluded;
  if (store.go !== undefined) return { whyNot: "libfaketime cannot reach a Go program; faultline sim moves its clock" };
  if (store.version === undefined) return { whyNot: "add version to the file; the drill tries libfaketime with it" };
  const scratch = createTemporaryDirectory("faultline-probe-");
  const server = { programs, version: store.version.map(String), timeoutMs: onThisMachine(2_000) };
  return probeWallClockOf(server, scratch).finally(() => rmSync(scratch, { recursive: true, force: true }));
}

async function open(
  store: LoadedStore,
  { known, ...setup }: Setup & { readonly known: Known },
  options: ClusterOptions,
): Promise<OpenTarget> {
  // In its own namespace, each node can have the same ports.
  const shared = options.machine?.network === "netns" ? await freePorts(store.ports.length) : undefined;
  let cluster: StoreCluster | undefined;
  let { env } = process;
  const launcher: Launcher = async ({ name }) => {
    assert(cluster !== undefined, "the cluster exists before its first node starts");
    const commands = await cluster.host.require(loadMs, "start", cluster.names.indexOf(name));
    for (const words of commands) known.programs.note(words);
    const runnable = await Promise.all(commands.map((words) => known.programs.runnable(words)));
    const [first, ...others] = runnable.map(commandOf);
    assert(first !== undefined, "a node has a command");
    return { ...first, others, env, notes: [] };
  };
  const create = async (processes: MemberProcesses): Promise<StoreCluster> => {
    env = known.programs.environmentIn(processes.directory);
    const nodes = await nodesOf(store, processes, shared);
    const early =
      known.early ?? (await callBeforeStart(store, { nodes, key: probeKey, logFile: options.logFileOf("client") }));
    known.early = early;
    const beforeCalls =
      known.hasFiles !== undefined ? undefined : (check: () => void) => refuseOtherServer(early, store, check);
    const created = new StoreCluster(store, { members: processes, nodes, beforeCalls }, options);
    await prepare(created, store, processes, known, options.signal).catch((error: unknown) =>
      created.close().then(() => Promise.reject(error)),
    );
    cluster = created;
    return created;
  };
  const opened = await openMembers(
    {
      ...setup,
      launcher,
      stopMs: store.limits?.stopMs,
      budgetTerms: termsOfStore(store.limits, editableFileOf(store.file.name)),
      withoutDiskFaults,
      hasUnknownLog: true,
      output: { logs: store.logs ?? [], hasGoSdk: () => known.programs.hasGoSdk },
      mayLeaveGroup: true,
      directPorts: shared ?? [],
    },
    options,
    create,
  );
  // A kernel would write the files of a first start within half a minute, and many servers rely on that.
  let hasFiles = false;
  for (const name of opened.cluster.names) {
    await opened.processes?.changeFiles(name, { kills: false }, (directory) => {
      hasFiles ||= existsSync(directory) && readdirSync(directory).length > 0;
    });
  }
  known.hasFiles = hasFiles;
  const close = async () => {
    const failure = await cluster?.failureOfFile();
    const aftermath = await opened.close();
    if (failure !== undefined) throw failure;
    return needsFiles(store) && !hasFiles ? { ...aftermath, revise: withoutFiles } : aftermath;
  };
  return { ...opened, close };
}

async function nodesOf(
  store: LoadedStore,
  { addresses }: MemberProcesses,
  shared: readonly number[] | undefined,
): Promise<StoreNodes> {
  const [first, ...others] = await Promise.all(
    addresses.map(async ({ name, peerListenUrl, dataDir: directory }, position) => {
      const numbers = shared ?? (await freePorts(store.ports.length));
      const ports = Object.fromEntries(store.ports.map((port, at) => [port, numbers[at] ?? 0]));
      return { name, ...identityAt(store, position), host: new URL(peerListenUrl).hostname, ports, directory };
    }),
  );
  assert(first !== undefined, "a store has a node");
  return [first, ...others];
}

async function prepare(
  cluster: StoreCluster,
  store: LoadedStore,
  processes: MemberProcesses,
  known: Known,
  signal: AbortSignal,
): Promise<void> {
  await cluster.load();
  for (const [position, name] of cluster.names.entries()) {
    await processes.changeFiles(name, { kills: false }, async (directory) => {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      await cluster.host.require(Math.max(loadMs, startMsOf(store)), "prepare", position);
      await known.programs.initialize(await cluster.host.require(loadMs, "initialize", position), signal);
    });
  }
  if (known.programs.built.length === 0 || known.hasFiles !== undefined) return;
  const commands = await Promise.all(cluster.names.map((_, node) => cluster.host.require(loadMs, "start", node)));
  known.programs.requireUse(commands.flat());
}

function commandOf([command, ...args]: readonly string[]): Command {
  assert(command !== undefined, "a command has a program");
  return { command, args };
}
