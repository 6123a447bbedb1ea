/*
 * A folder of test commands as the target of a drill. Each of its machines is one member.
 */

import { basename } from "node:path";
import { assert } from "../../../core/index.ts";
import { isBelow } from "../../../reports/host/paths.ts";
import { termsOfFolder } from "../../../scenarios/plan/budget-limits.ts";
import { folderIn, type Plan } from "../../../scenarios/plan/plan.ts";
import { isExcepted } from "../../../scenarios/targets/folder/except.ts";
import type { TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import { testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { pointFaultsWith } from "../../../scenarios/targets/folder/point-fault-table.ts";
import type { Course } from "../../../scenarios/targets/folder/run/long-outages.ts";
import { compareWithControls, revised } from "../../../scenarios/targets/folder/search/controls.ts";
import { misfitOf } from "../../../scenarios/targets/folder/search/plans.ts";
import { roundsScenarioOf } from "../../../scenarios/targets/folder/search/rounds.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { OptionError } from "../../cluster/cluster-error.ts";
import {
  type Ability,
  type Capabilities,
  capabilitiesFrom,
  type NetworkKind,
  whyNot,
} from "../../drill/machine/abilities.ts";
import type { ClusterOptions } from "../../drill/members/cluster-options.ts";
import type { OpenTarget, Problem, Target } from "../../drill/target.ts";
import { type LocalSetup, openMembers } from "../local.ts";
import { localAbilities } from "../local-abilities.ts";
import { ownDirectories } from "./boot.ts";
import type { DrillPoint } from "./drill-points.ts";
import { diskFaults, FolderCluster, type FolderParts, withoutDiskFaults } from "./folder-cluster.ts";
import { surveyFolder } from "./survey.ts";

const diskAbilities: readonly Ability[] = ["powerLoss", "fullDisk", "failingSync", "fileCalls"];

/** @throws OptionError */
export function folderTarget(folder: TestFolder, fileSystem: Plan["fileSystem"]): Target {
  const { target: name, hash, path } = folder;
  const hiding = ownDirectories.find((directory) => isBelow(path, directory));
  if (hiding !== undefined)
    throw new OptionError(`${name} is in ${hiding}, but each machine has its own ${hiding}; copy the folder elsewhere`);
  /** Those of the last run. */
  let points: DrillPoint[] = [];
  let course: Course | undefined;
  const onCourse = (ended: Course): void => {
    course = ended;
  };
  let reportsSetup = false;
  const onSetupReport = (): void => {
    reportsSetup = true;
  };
  /** Only the first run tells of ends, because faults cause those of later runs. */
  let runs = 0;
  /** The points are calls to the drill's file system. */
  let whyNoPoints: string | undefined;
  const onFirstEnd = (text: string): void => {
    if (runs === 1) process.stderr.write(`${text}\n`);
  };
  return {
    name,
    shortName: basename(path),
    selection: { options: fileSystem ? ["--file-system", fileSystem] : [], environment: {} },
    startsMembers: true,
    facilities: [],
    prefersNamespaces: true,
    lacksSteadyLoad: true,
    searchScenario: roundsScenarioOf(folder),
    possibleAbilities: possibleAbilitiesOf(folder),
    async abilities(network) {
      const capabilities = await abilitiesOf(folder, network);
      whyNoPoints = whyNot(capabilities.fileCalls);
      return capabilities;
    },
    fit: (plan) => adopt({ ...plan, ...(fileSystem && { fileSystem }) }, folder, whyNoPoints),
    tested: async () => ({ program: name, commands: hash, flags: [] }),
    survey: (drill, world) =>
      surveyFolder(folder, async (plan) => ({ result: await drill(plan), points, reportsSetup }), world),
    async withControls(result, drill) {
      if (course === undefined) return result;
      const steps = compareWithControls(result.plan, course, result.checks);
      let step = steps.next();
      while (!step.done) step = steps.next((await drill(step.value)).checks);
      return revised(result, step.value);
    },
    open(options) {
      points = [];
      course = undefined;
      runs += 1;
      return open({ folder, onCourse, onSetupReport, onFirstEnd, onPoint: (point) => points.push(point) }, options);
    },
  };
}

function possibleAbilitiesOf({ services }: TestFolder): Ability[] {
  const ofServices: readonly Ability[] = services.length === 0 ? [] : ["slowSync", "cut", "loss", "clog"];
  return ["processes", ...diskAbilities, ...ofServices];
}

async function abilitiesOf(folder: TestFolder, network: NetworkKind): Promise<Capabilities> {
  if (network !== "netns")
    throw new OptionError(
      `${folder.target} needs namespaces, which give each machine its own /data; give --network netns, or use faultline sim, which needs none`,
    );
  const all = await localAbilities(undefined, network);
  const sparesDisks = diskFaults.every((name) => isExcepted(folder, name));
  return capabilitiesFrom((ability) => {
    if (!possibleAbilitiesOf(folder).includes(ability)) return { whyNot: "a drill cannot do that to this folder" };
    if (ability !== "slowSync" && !diskAbilities.includes(ability)) return all[ability];
    return sparesDisks ? { whyNot: "the setting except names all faults of disks" } : all.fileCalls;
  });
}

function adopt(plan: Plan, folder: TestFolder, whyNoPoints: string | undefined): Plan | Problem {
  const { target, hash, services } = folder;
  const misfit = misfitOf(plan, folder);
  if (misfit !== undefined) return { problem: `${target} does not fit: ${misfit}; give the target on which it ran` };
  const { commands, folder: recorded } = folderIn(plan);
  if (commands.pointFaults.length > 0 && (recorded.native !== undefined || services.length > 0))
    return { problem: "the plan names a point of the simulator, which a drill cannot find; use faultline replay" };
  const [first] = commands.pointFaults;
  if (first && whyNoPoints) return { problem: `the plan cannot have its fault ${first.by}: ${whyNoPoints}` };
  return { ...plan, target: { kind: "folder", folder: { target, hash }, commands } };
}

/** The faults that the simulator gives this folder, and this drill does not. */
function untestedOf({ services, except }: TestFolder, capabilities: Capabilities): Untested[] {
  const unless = (reason: string | undefined, names: readonly string[]): Untested[] =>
    reason === undefined ? [] : names.map((name) => ({ kind: "fault", name, reason, isLasting: true }));
  const ofServices = services.length === 0 ? [] : ["at single points", "slow links", "stall"];
  return [
    ...unless(whyNot(capabilities.fileCalls), diskFaults),
    ...unless(whyNot(capabilities.cut), services.length === 0 ? [] : ["partition"]),
    ...unless("only faultline sim makes it", [
      "recovery",
      "in /tmp",
      "eviction after failedSync",
      ...pointFaultsWith(
        ({ isOnlyAtPoints, effect }) => isOnlyAtPoints && (effect !== "outage" || services.length > 0),
      ),
      "kill inside a write",
      ...ofServices,
    ]),
  ].filter(({ name }) => !except.includes(name));
}

function open(parts: Omit<FolderParts, "untested">, options: ClusterOptions): Promise<OpenTarget> {
  const { machine } = options;
  assert(machine?.network === "netns", "a folder runs only inside the drill's namespaces");
  let cluster: FolderCluster | undefined;
  const setup: LocalSetup = {
    async launcher({ name }) {
      assert(cluster !== undefined, "the cluster exists before its first machine starts");
      return {
        ...cluster.boot(name),
        env: { PATH: `/usr/sbin:/usr/bin:/sbin:/bin:${process.env["PATH"]}` },
        notes: [],
      };
    },
    untilStarted: (name) => cluster?.untilBooted(name),
    withoutDiskFaults,
    hasUnknownLog: true,
    isSupervised: true,
    budgetTerms: termsOfFolder(testMachine, parts.folder.budgets),
    output: { logs: [], hasGoSdk: () => false, onSdkLine: (node, line) => cluster?.noteSdkLine(node, line) },
    mayLeaveGroup: true,
    directPorts: [],
  };
  const onEnd: ClusterOptions["onEnd"] = (end) => {
    options.onEnd?.(end);
    cluster?.noteEnd(end);
  };
  // The run without faults must have the same disks as the others, and counts the points on them.
  const needs = new Set<Ability>([...machine.needs, "fileCalls"]);
  const untested = untestedOf(parts.folder, machine.capabilities);
  return openMembers(setup, { ...options, onEnd, machine: { ...machine, needs } }, (processes) => {
    cluster = new FolderCluster({ ...parts, untested }, processes, options);
    return cluster;
  });
}
