/*
 * The options of `simulate`: their validation and their defaults.
 */

import { faultNameShape } from "../../../scenarios/plan/faults/fault-names.ts";
import type { Fault } from "../../../scenarios/plan/faults/faults.ts";
import { buildsIn } from "../../../scenarios/plan/plan.ts";
import { staleSnapshotsProblem } from "../../../scenarios/search/generate/fault-classes.ts";
import {
  aFunction,
  either,
  isRecord,
  issueText,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../../scenarios/shape.ts";
import type { CampaignSettings } from "../../../scenarios/targets/client/campaign.ts";
import type { ProgramFault } from "../../../scenarios/targets/client/faults.ts";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { ignorableNames } from "../../../scenarios/targets/client/program-checks.ts";
import { type ProgramRule, programRuleNames } from "../../../scenarios/targets/client/rules/concern.ts";
import { whyFaultsAreRefused } from "../../../scenarios/targets/client/seeds/named-faults.ts";
import {
  type ProgramFaultKind,
  programFaultKinds,
  programMenu,
  selectorsOf,
} from "../../../scenarios/targets/client/seeds/program-faults.ts";
import { type PlanSettings, planOf } from "../../../scenarios/targets/client/seeds/seed-plans.ts";
import type { Users } from "../../../scenarios/targets/client/users.ts";
import { SimRandom } from "../../machine/random.ts";
import { whyNotOnCore } from "../../scopes/cluster/faults.ts";
import { whyNotInProfile } from "../../world/profile.ts";
import type { Build } from "../../world/target.ts";
import { profileOf, withBuilds } from "../etcd/builds.ts";
import { assertPlan, duration, isText, natural, plannedFaultShape } from "./fault-shapes.ts";
import { configOf, type MemberSettings, memberSettingsShape, simulatedSettings } from "./member-settings.ts";
import { chooseSeeds, type Progress, progressPrinter, type SeedChoice, seedsMax } from "./seeds.ts";
import type { Simulation } from "./simulation.ts";

const outageMs = 15_000;
const targets = ["sim", "faultline", "etcd"] as const;

export interface SimulateOptions<Fixture = unknown> {
  /**
   * The number of seeds, counted from 1, or the seeds themselves. The variable `FAULTLINE_SEEDS` replaces a number, for
   * example by `5000` or `501..1000`. Default: 1; with `budgetMs`, as many as fit.
   */
  readonly seeds?: number | readonly number[];
  /** Real time after which no further seed starts. Shrinking a failure takes time beyond it. Default: no limit. */
  readonly budgetMs?: number;
  /** Called after each seed that passes. Default: a line on standard error every 10 s. False: nothing. */
  readonly progress?: boolean | ((progress: Progress) => void);
  /** Default: 3. They are named n1, n2, … */
  readonly members?: number;
  /** Settings of all members. Default: those of etcd. */
  readonly memberSettings?: MemberSettings;
  /**
   * Creates these users and enables authentication before `setup`. It must include root. A client then logs in itself:
   * `new Etcd3({ ...connect(), auth: { username, password } })`.
   */
  readonly users?: Users;
  /**
   * Runs in each seed before the program and before the first fault. Its result is the program's second argument.
   * Generated faults spare the clients that it connects.
   */
  readonly setup?: (simulation: Simulation) => Fixture | PromiseLike<Fixture>;
  /** Kinds of faults to generate, and faults with their times. Default: none. */
  readonly faults?: "all" | readonly (ProgramFaultKind | ProgramFault)[];
  /**
   * The rules for programs that must be tested. With this option, a calm run and one run for each situation that applies
   * precede the seeds, and `heal()` waits for the program's recovery. Without it, a broken rule fails a run too.
   */
  readonly checks?: "all" | readonly ProgramRule[];
  /** Names of rules, situations and checks of the store that do not count. Also "situations" for all, and "files". */
  readonly ignore?: readonly string[];
  /** The time in which a program must keep the rules again after the healing. Default: 30,000, or a longer TTL. */
  readonly recoverMs?: number;
  /** Generated faults end within this time. Default: half of `limitMs`. */
  readonly faultsForMs?: number;
  /** A run that lasts longer, by the program's clock, has failed. Default: 600,000. */
  readonly limitMs?: number;
  /**
   * "faultline" and "etcd" run the program in real time against real processes. A release such as "etcd@3.7.5" runs that
   * stock etcd in virtual time. Default: "sim".
   */
  readonly target?: (typeof targets)[number] | `etcd@${string}`;
  /** False: report a failed run with all its faults. Default: true. Runs on real processes are never shrunk. */
  readonly shrink?: boolean;
  /** The directory for reports. Default: "reports/out". */
  readonly out?: string;
  /** True: each run gets a report, also if it passes. Default: false. */
  readonly reportAll?: boolean;
  /** Ends the simulation early, for example when the test times out. */
  readonly signal?: AbortSignal;
}

type Defaulted = "budgetMs" | "limitMs" | "shrink" | "out" | "reportAll";

/** The settings that the option `target` selects. */
interface TargetSettings extends Pick<PlanSettings, "isSimulated" | "keepsV2InKeys"> {
  /** As the user gave it. */
  readonly target: string;
  /** The release or the checkout of a simulated etcd. */
  readonly etcdSource: string | undefined;
}

export interface Settings
  extends Required<Pick<SimulateOptions, Defaulted>>,
    CampaignSettings,
    TargetSettings,
    SeedChoice {
  readonly progress: (progress: Progress) => void;
  readonly signal: AbortSignal | undefined;
}

const isRelease = (target: unknown): target is `etcd@${string}` => typeof target === "string" && /^etcd@./.test(target);
const faultList = listOf(either({ yes: faultNameShape(programMenu), no: plannedFaultShape }, isText));
const signal: Shape = (value, place) =>
  isRecord(value) && "aborted" in value ? undefined : { place, problem: "is no AbortSignal", remedy: "give one" };
const anyObject: Shape = (value, place) => (isRecord(value) ? undefined : objectOf({})(value, place));
const optionsShape = objectOf(
  {},
  {
    seeds: either({ yes: listOf(natural), no: wholeNumber({ min: 1, max: seedsMax }) }, Array.isArray),
    budgetMs: duration,
    progress: either({ yes: aFunction, no: trueOrFalse }, (value) => typeof value === "function"),
    members: wholeNumber({ min: 1, max: 9 }),
    memberSettings: memberSettingsShape,
    users: anyObject,
    setup: aFunction,
    faults: (value, place) => (value === "all" ? undefined : faultList(value, place)),
    checks: (value, place) => (value === "all" ? undefined : listOf(oneOfTexts(programRuleNames))(value, place)),
    ignore: listOf(oneOfTexts(ignorableNames)),
    recoverMs: duration,
    reportAll: trueOrFalse,
    faultsForMs: duration,
    limitMs: duration,
    target: (value, place) => (isRelease(value) ? undefined : oneOfTexts(targets)(value, place)),
    shrink: trueOrFalse,
    out: name,
    signal,
  },
);

/** Remedies for options that users know from `startCluster` and from the commands. */
const remedies: { readonly [place: string]: string } = {
  "options.flags": "use memberSettings, for example { quotaBytes: 1_000_000 }",
  "options.data": "write the data in the function setup, which runs before the first fault",
  "options.jobs":
    "a program cannot move to another thread, so run the test several times at once, each with a range such as FAULTLINE_SEEDS=501..1000",
};

/** Returns the settings with simulated etcd members, if there are builds. */
export const onBuilds = <Given extends PlanSettings>(settings: Given, builds: readonly Build[] | undefined): Given =>
  builds === undefined ? settings : { ...settings, builds: buildsIn(withBuilds(planOf(settings, 1, []), builds)) };

/** @throws MisuseError if the simulated members cannot have a fault that the user has named */
export function requireSimulatedFaults(settings: PlanSettings): void {
  const { builds } = settings;
  const whyNot = builds === undefined ? whyNotOnCore : (fault: Fault) => whyNotInProfile(fault, profileOf(builds));
  const refusal = whyFaultsAreRefused(settings, whyNot);
  if (refusal !== undefined) throw new MisuseError(refusal);
}

/** @throws MisuseError that names the wrong option */
export function settingsOf(options: SimulateOptions): Settings {
  const given = isRecord(options) ? Object.entries(options).filter(([, value]) => value !== undefined) : undefined;
  const issue = optionsShape(given === undefined ? options : Object.fromEntries(given), "options");
  if (issue !== undefined)
    throw new MisuseError(issueText({ ...issue, remedy: remedies[issue.place] ?? issue.remedy }));
  const { members = 3, limitMs = 600_000, shrink = true, out = "reports/out" } = options;
  const target = targetSettingsOf(options.target);
  const { isSimulated, etcdSource } = target;
  const { budgetMs, progress = true, checks = [], ignore: ignored = [], recoverMs, reportAll = false } = options;
  const faults = options.faults === "all" ? programFaultKinds : (options.faults ?? []);
  const choice = chooseSeeds(options.seeds ?? (budgetMs === undefined ? 1 : seedsMax));
  const settings: Settings = {
    ...choice,
    members,
    limitMs,
    ...target,
    shrink,
    out,
    reportAll,
    checks: { enforced: checks === "all" ? programRuleNames : checks, areNamed: checks !== "all", ignored },
    // A lease must be able to expire twice within the time limit, and the program must recover.
    observing: { ignored, recoverMs, ttlMsMax: Math.floor(limitMs / 4), outageMs },
    budgetMs: budgetMs ?? Number.POSITIVE_INFINITY,
    progress: progress === true ? progressPrinter() : progress || (() => {}),
    memberConfig: configOf(options.memberSettings ?? {}),
    randomOf: (seed) => new SimRandom(seed),
    signal: options.signal,
    faultsForMs: options.faultsForMs ?? limitMs >> 1,
    kinds: faults.filter((item) => typeof item === "string"),
    planned: faults.filter((item) => typeof item !== "string"),
  };
  const simulated = simulatedSettings.find((setting) => options.memberSettings?.[setting] !== undefined);
  if (etcdSource !== undefined && options.users !== undefined) {
    throw new MisuseError(
      `options.users: ${options.target} in virtual time takes no users; remove it, or give target "etcd"`,
    );
  }
  if ((!isSimulated || etcdSource !== undefined) && simulated !== undefined) {
    throw new MisuseError(`options.memberSettings.${simulated}: only simulated members take it; remove it or target`);
  }
  if (selectorsOf(settings.kinds).includes("lostDisk")) {
    if (members < 3) throw new MisuseError(`options.faults: ${staleSnapshotsProblem}`);
    if (target.target.startsWith("etcd"))
      throw new MisuseError(
        "options.faults: stock etcd does not promise to survive lostDisk; remove it, or the target",
      );
  }
  assertPlan(planOf(settings, 1, []), settings.planned, "options.faults");
  return settings;
}

function targetSettingsOf(target = "sim"): TargetSettings {
  const etcdSource = isRelease(target) ? target.slice("etcd@".length) : undefined;
  const isSimulated = target === "sim" || etcdSource !== undefined;
  return { target, etcdSource, isSimulated, keepsV2InKeys: target === "faultline" };
}
