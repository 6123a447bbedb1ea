/*
 * A simulated folder as commands see it.
 */

import { resolve } from "node:path";
import { budgetNames } from "../../../scenarios/plan/budget-limits.ts";
import { commandsIn, folderIn, type Plan, type PlannedFolder } from "../../../scenarios/plan/plan.ts";
import type { TestFolder } from "../../../scenarios/targets/folder/folder.ts";
import { FolderRun } from "../../../scenarios/targets/folder/run/folder-run.ts";
import { misfitOf, withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import type { MachineState } from "../../../scenarios/targets/folder/search/points.ts";
import { roundsPlanOf, roundsScenarioOf } from "../../../scenarios/targets/folder/search/rounds.ts";
import { excessText } from "../../../scenarios/targets/folder/suite/fitness.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { usedAs } from "../../linux/files/host-files.ts";
import { SimRandom } from "../../machine/random.ts";
import { advance } from "../../machine/watchdog.ts";
import { profileWith } from "../../world/profile.ts";
import { resultOfWorld } from "../../world/result.ts";
import type { GuestTarget } from "../../world/target.ts";
import { GuestWorld, type WorldOptions } from "../../world/world.ts";
import { Remembered } from "../store/cached-work.ts";
import { presentProcessor } from "../store/native-programs.ts";
import { keep, kept } from "../store/shared-cache.ts";
import type { GuestSubject } from "../subject.ts";
import { shellOf } from "./commands.ts";
import type { CopyParts } from "./copy/guest-copy.ts";
import type { RealFiles } from "./copy/real-files.ts";
import { References } from "./copy/references.ts";
import { loginName } from "./copy/shell.ts";
import { beginSearch, sourceOf } from "./copy/sources.ts";
import { dateAfterChange } from "./dates.ts";
import type { FileOrder } from "./file-order.ts";
import { initializationsOf } from "./initialization.ts";
import { type FolderParts, GuestFolder } from "./server.ts";

interface KeptFolder extends TestFolder {
  /** The files of Faultline itself, on which a remembered set-up depends too. */
  readonly buildFiles: readonly string[];
  /** The date of new plans. It is no part of the hash, so shards of different days can be merged. */
  readonly wallMs?: number | undefined;
  /** That of new plans. It is no part of the hash either. */
  readonly fileOrder?: FileOrder | undefined;
}

const keyOf = ({ target, hash }: Pick<PlannedFolder, "target" | "hash">): string =>
  `folder-${hashOf(JSON.stringify([resolve(), target, hash]))}`;

/** Puts the folder into the cache, where all threads find it. */
export function targetOfFolder(folder: KeptFolder): GuestTarget {
  if (folder.copy !== undefined) beginSearch(folder);
  const { target, hash } = keep(keyOf(folder), folder);
  const digests = folder.services.flatMap(({ name, container }) => (container ? [[name, container.image.digest]] : []));
  const images = digests.length > 0 && { images: Object.fromEntries(digests) };
  return { kind: "folder", folder: { target, hash, ...images, native: { files: [], ...presentProcessor() } } };
}

/** @throws BuildError */
export function keptFolder(planned: PlannedFolder): KeptFolder {
  const folder = kept<KeptFolder>(keyOf(planned));
  if (folder === undefined)
    throw new BuildError(`the cache no longer describes ${planned.target}; run the command again`);
  return folder;
}

/** @throws BuildError */
export function folderSubject(planned: PlannedFolder, fileSystem: Plan["fileSystem"]): GuestSubject {
  const folder = keptFolder(planned);
  const profile = profileWith("connections");
  const searched = roundsScenarioOf(folder);
  const adopt = (plan: Plan): Plan => {
    const misfit = misfitOf(plan, folder);
    if (misfit !== undefined)
      throw new BuildError(`${folder.target} does not fit: ${misfit}; give the target on which it ran`);
    const wallMs = dateAfterChange(plan, folder);
    const isDated = wallMs !== undefined && folderIn(plan).folder.hash !== planned.hash;
    const commands = { ...commandsIn(plan), ...(isDated && { wallMs }) };
    return { ...plan, target: { kind: "folder", folder: planned, commands } };
  };
  const ofServices = folder.services.length > 0 ? (["silentPowerLoss"] as const) : [];
  const hazards = ["tornAppends", "narrowSyncs", "hashedListings", ...ofServices] as const;
  const complete = (plan: Plan): Plan => {
    const [{ wallMs, fileOrder }, user] = [folder, (folder.copy?.format ?? 0) > 1 && loginName()];
    const adopted = adopt({ ...plan, hazards, ...(fileSystem && { fileSystem }) });
    return withCommands(adopted, {
      ...(wallMs !== undefined && { wallMs }),
      ...(user && { user }),
      ...(fileOrder && { fileOrder }),
    });
  };
  return {
    name: folder.target,
    title: folder.copy?.titles[0]?.title,
    hashes: [`(folder ${planned.hash})`],
    profile,
    searched,
    scenarios: () => [searched],
    planOf: (_, seed) => complete(roundsPlanOf(folder, { seed, random: new SimRandom(seed), world: profile })),
    complete,
    adopt,
    run(plan, options, look) {
      const source = folder.copy && sourceOf(folder, folder.copy, plan);
      const parts = { folder, shell: source?.shell ?? shellOf(folder, commandsIn(plan).fileOrder), ...options.inquiry };
      if (source !== undefined) return withCopy(plan, { ...parts, source }, options, look);
      const initializations = initializationsOf(plan, folder, parts.shell, (busy) =>
        options.onProgress?.({ phase: "start", atMs: 0, lines: [], busy }),
      );
      const tell = (remark: string, atMs: number) => options.onProgress?.({ phase: "start", atMs, lines: [], remark });
      return withWorld(plan, { ...parts, initializations, tell, setUp: setUpOf(plan, parts) }, options, look);
    },
  };
}

function withWorld<Result>(
  plan: Plan,
  parts: FolderParts,
  options: WorldOptions & { readonly endsAfterSetUp?: true },
  look: (world: GuestWorld<GuestFolder>) => Result,
): Result {
  // The set-up has random numbers of its own, or a driver would repeat the names that it has generated.
  const name = options.endsAfterSetUp ? "folder/set-up" : "folder";
  const world = new GuestWorld(plan, { name, create: (stage) => new GuestFolder(stage, parts) }, options);
  try {
    world.start();
    const step = (): boolean =>
      !(options.endsAfterSetUp && world.server.isSetUp) && !world.server.surveyor.isDone && world.step();
    const reportProgress = (): void => {
      const work = world.server.nodes.reduce((sum, { machine }) => sum + (machine.meter?.work ?? 0), 0);
      if (work > (parts.workMax ?? Infinity))
        world.obstacle ??= excessText(world.server.nodes.flatMap(({ requests }) => requests));
      world.reportProgress();
    };
    const obstacle = advance({ step, interrupted: () => world.interrupted(), reportProgress });
    world.obstacle ??= obstacle;
    return look(world);
  } finally {
    world.close();
    world.server.close();
  }
}

/** The state with which all runs on a copy begin. */
const copiedStates = new WeakMap<RealFiles, MachineState | undefined>();

function withCopy<Result>(
  plan: Plan,
  { source, ...parts }: FolderParts & { readonly source: RealFiles },
  options: WorldOptions,
  look: (world: GuestWorld<GuestFolder>) => Result,
): Result {
  const { folder, shell } = parts;
  if (!copiedStates.has(source)) {
    const stateOf = ({ server }: GuestWorld<GuestFolder>) => server.stateAfter();
    const bare = withCommands({ ...plan, seed: 1 }, { pointFaults: [] });
    copiedStates.set(source, withWorld(bare, { folder, shell, copy: { source } }, { endsAfterSetUp: true }, stateOf));
  }
  const setUp = { value: copiedStates.get(source), sources: [] };
  const references = new References(plan, folder, source);
  const record = (baseline: Plan, own: CopyParts) =>
    withWorld(baseline, { folder, shell, setUp, copy: own }, {}, ({ server }) => server.copy?.recorded);
  const finish = (world: GuestWorld<GuestFolder>): Result => {
    source.used.requireUnchanged();
    references.keep(world.server.copy?.recorded);
    return look(world);
  };
  const copy = references.partsOfRun(record);
  const first = withWorld(
    plan,
    { ...parts, setUp, copy },
    options,
    (world): { seen: Result } | { lastWriteNs: number } => {
      const [{ ownLoad }, lastWriteNs] = [world.server, world.server.copy?.lastWriteNs];
      const mayBeOfTime =
        lastWriteNs !== undefined && ownLoad instanceof FolderRun && ownLoad.record.suspectsVaryingFile;
      return mayBeOfTime ? { lastWriteNs } : { seen: finish(world) };
    },
  );
  if ("seen" in first) return first.seen;
  // Only one world exists at a time, so the run is repeated with its new reference.
  const timed = references.partsAtTimeOf(first.lastWriteNs, copy, record) ?? copy;
  return withWorld(plan, { ...parts, setUp, copy: timed }, options, finish);
}

/**
 * Runs the set-up, unless the cache has its files and nothing that it has read has changed. Files cannot stand for a
 * set-up that fails, evaluates assertions, leaves processes or uses services. Each run makes such a set-up itself.
 */
function setUpOf(plan: Plan, { folder, shell }: FolderParts & { readonly folder: KeptFolder }): FolderParts["setUp"] {
  const { first, wallMs } = commandsIn(plan);
  if (first === undefined || folder.services.length > 0) return undefined;
  const { seed, hazards, fileSystem, syncMs } = plan;
  const inputs = [
    first,
    wallMs,
    [...(shell.variables ?? [])],
    shell.project?.root,
    folder.commandMs,
    folder.budgets,
    seed,
    hazards,
    fileSystem,
    syncMs,
    folder.buildFiles,
  ];
  return new Remembered<MachineState | undefined>("set-up-2", inputs).recallOr(() =>
    withWorld(
      withCommands(plan, { largeBudgets: budgetNames }),
      { folder, shell },
      { endsAfterSetUp: true },
      (world) => {
        const { server } = world;
        const isPlain =
          server.isSetUp &&
          server.isIdle &&
          resultOfWorld(world).checks.every(({ verdict, parts = [] }) => verdict !== "violated" && parts.length === 0);
        return {
          value: isPlain ? server.stateAfter() : undefined,
          sources: [...server.tester.sources, ...usedAs("read", folder.buildFiles)],
        };
      },
    ),
  );
}
