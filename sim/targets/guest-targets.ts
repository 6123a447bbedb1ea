/*
 * Provides the server that `--target` or a plan names.
 */

import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { unreachable } from "../../core/index.ts";
import { namesFolder } from "../../reports/campaign/flags.ts";
import { ownBuildFiles } from "../../reports/host/bundles.ts";
import { UsageError } from "../../reports/host/exit-code.ts";
import { printNote } from "../../reports/host/print.ts";
import { presentTargetOf } from "../../reports/load/compile-store.ts";
import { parseFolderTarget } from "../../reports/load/folder-target.ts";
import { type FindCertificates, readTestFolder } from "../../reports/load/test-folder.ts";
import { type AnyPlan, type GuestPlan, isGuestPlan, isStepPlan } from "../../scenarios/plan/any-plan.ts";
import {
  buildsIn,
  coreTarget,
  type EtcdTarget,
  type HashedFile,
  type Plan,
  type PlannedBuild,
  type PlannedStore,
  type PlannedTarget,
  storeIn,
} from "../../scenarios/plan/plan.ts";
import type { TestFolder } from "../../scenarios/targets/folder/folder.ts";
import { clientsOf, placesOf, testMachine, victimsOf } from "../../scenarios/targets/folder/folder.ts";
import { readSettings } from "../../scenarios/targets/folder/settings.ts";
import { namesStore } from "../../scenarios/targets/store/store-name.ts";
import { whyNoNativeGuests } from "../linux/support.ts";
import { afterTrial, type GuestTarget, nativeOf } from "../world/target.ts";
import { buildEtcds, buildsOfTarget, etcdSourcesOf } from "./etcd/etcd-builds.ts";
import { nativeMembers, presentBuildOf } from "./etcd/native-members.ts";
import { readComposeFolder } from "./folder/compose/compose-folder.ts";
import { withImageDates } from "./folder/container/image-dates.ts";
import { afterNewerFiles, followsRealDate, startOf } from "./folder/dates.ts";
import { fileOrderAround } from "./folder/file-order.ts";
import { keptFolder, targetOfFolder } from "./folder/subject.ts";
import { adviceOnArchitecture, differencesOf } from "./other-system.ts";
import { findCertificates } from "./store/certificates.ts";
import type { GuestKind } from "./store/store-guests.ts";
import { storeTargetOf } from "./store/store-target.ts";
import { subjectOf } from "./subject-of.ts";

/** False for Faultline's own core. @throws UsageError */
export const namesGuest = (target = "faultline"): boolean =>
  namesFolder(target) || namesStore(target) || nativeMembers.has(target) || etcdSourcesOf(target).length > 0;

/** Call it for a target other than Faultline's core. */
export function warnOfWithoutInvariants(flags: { readonly withoutInvariants?: true }): void {
  if (flags.withoutInvariants)
    process.stderr.write("faultline: --without-invariants applies only to Faultline's own core: leave it out\n");
}

const otherUses = {
  wasm: "etcd@RELEASE always runs as WebAssembly",
  process: "it is for a store file with inProcess",
  native: "--target etcd runs a binary natively",
} satisfies Record<GuestKind, string>;

/** Returns undefined for Faultline's own core. @throws UsageError */
export async function guestOfTarget(target = "faultline", kind?: GuestKind): Promise<GuestTarget | undefined> {
  if (namesFolder(target)) return folderTargetOf(target, kind);
  if (namesStore(target)) return storeTargetOf(target, kind);
  const nativeBuild = nativeMembers.get(target);
  if (nativeBuild !== undefined && (kind ?? "native") === "native") return { kind: "etcd", builds: [nativeBuild()] };
  if (kind !== undefined) {
    throw new UsageError(`--guest ${kind} does not apply to --target ${target}: leave it out; ${otherUses[kind]}`);
  }
  const builds = await buildsOfTarget(target);
  return builds && { kind: "etcd", builds };
}

async function folderTargetOf(target: string, kind?: GuestKind): Promise<GuestTarget> {
  const { compose, ...parsed } = parseFolderTarget(target);
  const lack = (kind ?? "native") === "native" ? whyNoNativeGuests() : `--guest ${kind} is given; leave it out`;
  if (lack !== undefined) throw new UsageError(`the commands of ${target} must run as native guests, but ${lack}`);
  const find: FindCertificates = (paths, contents) => findCertificates(paths, contents, Date.now());
  const read = compose
    ? withImageDates(await readComposeFolder(target, { ...parsed, compose }, find), Date.now())
    : readTestFolder(target, find);
  const folder = withDateOfEnvironment(read);
  const clients = clientsOf(folder).filter((name) => name !== testMachine);
  if (clients.length > 0)
    printNote(`the commands run in ${clients.join(", ")}, where faults hit only their connections`);
  const servers = victimsOf(folder).filter((name) => [...placesOf(folder).values()].some((it) => it.service === name));
  if (servers.length > 0 && !folder.isSuite)
    printNote(`commands run in ${servers.join(", ")}, where faults end them too; keep their records in /notes`);
  const { wallMs, reason } = startOf(folder, Date.now());
  if (wallMs !== undefined && reason !== undefined) {
    const day = new Date(wallMs).toISOString().slice(0, 10);
    printNote(`new plans begin on ${day}, ${reason}; the setting date chooses another day`);
  }
  const fileOrder = folder.project && fileOrderAround(folder.path);
  if (folder.project !== undefined && fileOrder === undefined)
    printNote("the project has too many files to compare their times, so make rebuilds nothing; build before the test");
  return targetOfFolder({ ...folder, wallMs, fileOrder, buildFiles: ownBuildFiles() });
}

/** FAULTLINE_DATE applies to the folders that would follow the real date. @throws UsageError */
function withDateOfEnvironment(folder: TestFolder): TestFolder {
  const date = process.env["FAULTLINE_DATE"];
  if (!date || !followsRealDate(folder)) return folder;
  const read = readSettings({ date }, []);
  if ("problem" in read) throw new UsageError(`FAULTLINE_DATE: ${read.problem}`);
  const { dateMs } = read;
  return { ...folder, ...(dateMs !== undefined && { dateMs }) };
}

/**
 * Returns the plan with builds that exist on this machine. A hash changes with a working tree, and with Faultline's
 * additions to Go.
 *
 * @param target replaces the programs of the plan
 * @param used the files that the recorded run has read
 */
export async function withPresentBuilds(
  plan: AnyPlan,
  target?: string,
  used?: readonly HashedFile[],
): Promise<AnyPlan> {
  const present = await withPresentPrograms(plan, target);
  if (!isGuestPlan(present) || present.target.kind !== "folder") return present;
  const dated = afterNewerFiles(present, keptFolder(present.target.folder), used);
  if (dated !== present) printNote("your files are newer than the plan, so its run begins after them");
  return dated;
}

/**
 * Returns a plan whose simulator has the same faults as that of the recorded one, and whose target is loaded. An earlier
 * store file or folder is not, so the result is undefined if `--target` has replaced it by another kind of target.
 */
export function withAbilitiesOf(recorded: Plan, present: Plan): Plan | undefined {
  const { kind } = recorded.target;
  const isAlike = present.target.kind === kind && storeIn(present)?.inProcess === storeIn(recorded)?.inProcess;
  const loaded = isAlike ? present : undefined;
  return { core: recorded, etcd: recorded, store: loaded, folder: loaded }[kind];
}

/** A user who asks for native guests accepts the loss of checks, also for the plans of an earlier fallback. */
export function withoutNeed(plan: AnyPlan): AnyPlan {
  if (!isGuestPlan(plan) || plan.target.kind !== "store") return plan;
  const { need: _accepted, ...store } = plan.target.store;
  return { ...plan, target: { ...plan.target, store } };
}

async function withPresentPrograms(plan: AnyPlan, target: string | undefined): Promise<AnyPlan> {
  const advice = adviceOnArchitecture(plan);
  if (advice !== undefined) process.stderr.write(`${advice}\n`);
  if (target === undefined) {
    if (!isGuestPlan(plan)) return plan;
    const present = await withOwnTarget(plan);
    if (advice === undefined) tellChanges(plan, present);
    return present;
  }
  if (isStepPlan(plan)) {
    if (!namesGuest(target)) return plan;
    throw new UsageError(`--target ${target} needs the plan of a cluster, not one of the scope ${plan.scope}`);
  }
  const recorded = plan.target;
  if (recorded.kind === "folder" && !namesFolder(target))
    throw new UsageError(
      `--target ${target} is no folder, but the plan runs the commands of ${recorded.folder.target}: give that folder`,
    );
  // The commands of a folder are the load of its plan, so they stay.
  const bare = recorded.kind === "folder" ? plan : { ...plan, target: coreTarget };
  const store = storeIn(plan);
  const guest =
    store && namesStore(target) ? await storeTargetOf(target, store.native && "native") : await guestOfTarget(target);
  if (guest === undefined) return bare;
  if (advice === undefined) tellOtherImages(recorded, guest);
  const adopted = asItRan(plan, subjectOf(afterTrial(guest, store?.baseline)).adopt(bare));
  if (store !== undefined) tellOtherChecks(plan, adopted, target);
  return adopted;
}

/** A replay uses the present images, because it must be able to confirm a fix. */
function tellOtherImages(recorded: PlannedTarget, present: GuestTarget | PlannedTarget): void {
  if (recorded.kind !== "folder" || present.kind !== "folder") return;
  const { images, hash } = recorded.folder;
  if (images === undefined || hash === present.folder.hash) return;
  const changes = Object.entries(images).flatMap(([service, before]) => {
    const now = present.folder.images?.[service] ?? before;
    return now === before ? [] : `the image of ${service} is now ${now.slice(0, 19)}, not ${before.slice(0, 19)}`;
  });
  const reason = changes.join("; ") || "the compose file, a variable, a mounted file or a command has changed";
  process.stderr.write(`${reason}, so this run may differ\n`);
}

/** The checks follow the promises of a store file, which may depend on its settings. */
function tellOtherChecks(recorded: Plan, present: Plan, target: string): void {
  const [before, now] = [recorded, present].map(({ checks }) => checks.toSorted().join(", "));
  if (before !== now) process.stderr.write(`${target} has the checks ${now}, but the plan ran with ${before}\n`);
}

/** A plan keeps its need, and gets no class archives if it had none, also with a repaired server or file. */
function asItRan(original: Plan, changed: Plan): Plan {
  const { target } = changed;
  const { need, native: recorded } = storeIn(original) ?? {};
  if (target.kind !== "store" || target.store.native === undefined || original.target.kind !== "store") return changed;
  const { classArchives: _unused, ...withoutArchives } = target.store.native;
  const native = recorded?.classArchives ? target.store.native : withoutArchives;
  return { ...changed, target: { ...target, store: { ...target.store, native, ...(need && { need }) } } };
}

/** @throws UsageError */
async function withOwnTarget(plan: GuestPlan): Promise<Plan> {
  const { target } = plan;
  switch (target.kind) {
    case "etcd":
      return {
        ...plan,
        target: { ...target, builds: nativeOf(target) ? ownMembersOf(target) : await ownEtcdsOf(target) },
      };
    case "store":
      return asItRan(plan, await withOwnStore(plan, target.store));
    case "folder":
      return subjectOf(await folderTargetOf(target.folder.target)).adopt(plan);
    default:
      return unreachable(target);
  }
}

async function ownEtcdsOf({ builds }: EtcdTarget): Promise<PlannedBuild[]> {
  const sources = builds.map(({ source }) => source);
  const missing = sources.find((source) => isAbsolute(source) && !existsSync(source));
  if (missing !== undefined) {
    throw new UsageError(
      `the plan ran on the checkout ${missing}, which does not exist here: replay it with --target etcd@PATH`,
    );
  }
  const present = await buildEtcds(sources);
  return builds.map((old, position) => ({ ...old, ...present[position] }));
}

const ownMembersOf = (target: EtcdTarget): PlannedBuild[] =>
  target.builds.map((old) => {
    if (!isAbsolute(old.source) || existsSync(old.source)) return { ...old, ...presentBuildOf(old) };
    const remedy = `give --target ${subjectOf(target).name}`;
    throw new UsageError(`the plan ran on ${old.source}, which does not exist here: ${remedy}`);
  });

async function withOwnStore(plan: Plan, planned: PlannedStore): Promise<Plan> {
  const kind = planned.native ? "native" : planned.inProcess || planned.isCore ? "process" : "wasm";
  const target = afterTrial(await storeTargetOf(presentTargetOf(planned), kind), planned.baseline);
  const members = plan.members.map(({ name }) => name);
  return { ...plan, target: { ...target, builds: target.builds.map((build) => ({ ...build, members })) } };
}

/** Tells if a build differs, because the run then differs too. */
function tellChanges(recorded: Plan, present: Plan): void {
  const store = storeIn(recorded);
  const builds = buildsIn(recorded);
  if (store !== undefined && store.hash !== storeIn(present)?.hash)
    tellDifferentRun(`the code, the imports or the settings of ${store.target} have changed since the plan ran`);
  for (const [position, { command, source, hash, native }] of buildsIn(present).entries()) {
    if (store !== undefined)
      tellChange(`${command} (${source})`, builds.find((old) => old.command === command)?.hash, hash);
    else if (native === undefined) tellChange(`etcd@${source}`, builds[position]?.hash, hash);
  }
  if (recorded.target.kind === "folder") tellOtherImages(recorded.target, present.target);
  else tellDifferences(recorded, present);
}

function tellDifferences(recorded: Plan, present: Plan): void {
  const differences = differencesOf(recorded, present);
  if (differences.length > 0)
    process.stderr.write(
      `the plan ran with other programs or on another processor, so this run may differ: ${differences.join("; ")}\n`,
    );
}

function tellChange(name: string, before: string | undefined, now: string): void {
  if (now !== before) tellDifferentRun(`${name} is now build ${now}, not ${before}`);
}

function tellDifferentRun(reason: string): void {
  const choice = "with --build recorded, replay and shrink take the earlier one from the cache";
  process.stderr.write(`${reason}, so this run may differ; ${choice}\n`);
}
