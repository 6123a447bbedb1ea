/*
 * Chooses the kind of guest for the nodes of a store, and compiles its Go packages for that kind.
 * WebAssembly comes first, because only it has the stalls and stacks of goroutines, and the check of leaks. For a file
 * with `inProcess`, the simulator's process comes first. Nodes that cannot run that way become native guests.
 */

import { ownBuildFiles } from "../../../reports/host/bundles.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { termsOfStore } from "../../../scenarios/plan/budget-limits.ts";
import type { NativePrograms } from "../../../scenarios/plan/plan.ts";
import { programOf, versionIn } from "../../../scenarios/targets/store/command.ts";
import { checksOfStates, type StoreFacts } from "../../../scenarios/targets/store/facts.ts";
import {
  nativeRemedy,
  scriptCommandOf,
  withoutLateFileCalls,
  withoutStalls,
} from "../../../scenarios/targets/store/node-script.ts";
import { buildCommand } from "../../go/compile/build-command.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { NoWebAssembly } from "../../go/compile/go/build-error.ts";
import { usedAs } from "../../linux/files/host-files.ts";
import { findProgram } from "../../linux/search-path.ts";
import { whyNoNativeGuests } from "../../linux/support.ts";
import type { Build } from "../../world/target.ts";
import { type Derived, Remembered } from "./cached-work.ts";
import { initialized, runOnNode } from "./first-start.ts";
import { type LoadedPrograms, nativeProgramsOf, presentProcessor } from "./native-programs.ts";
import type { PreparedNode } from "./preparation.ts";
import { inputsOf, nativePrograms, type Programs, whyNotWebAssembly, withCompiledFiles } from "./programs.ts";
import { buildEach, nativeBuildsOf } from "./store-builds.ts";
import { drillAdvice } from "./store-run.ts";
import type { StoredScript } from "./store-script.ts";
import { compiledFilesOf, scriptsOf } from "./store-scripts.ts";

/** The values of `--guest`. */
export const guestKinds = ["wasm", "process", "native"] as const;
/** How the nodes of a store run. */
export type GuestKind = (typeof guestKinds)[number];
/** `need`: native guests, because the baseline run in the process has shown that need. Undefined: the first possible kind. */
export type GuestChoice = GuestKind | { readonly need: string } | undefined;

interface StoreOrder extends Pick<StoredScript, "compiledFiles"> {
  /** The text of `--target`, and the name of its file. */
  readonly target: string;
  readonly name: string;
  /** The real path of the file. */
  readonly path: string;
  readonly facts: StoreFacts;
  readonly nodes: readonly PreparedNode[];
}

interface StoreGuests extends Pick<StoredScript, "untested" | "ownPaths" | "sources" | "scripts" | "compiledFiles"> {
  readonly builds: readonly Build[];
  /** Absent: the nodes run as WebAssembly, or as `scripts`. */
  readonly native?: NativePrograms;
  /** See `PlannedStore`. */
  readonly need?: string;
}

/** Native guests in place of the kind that the user may expect. */
interface Fallback {
  /** A sentence that "so it" can continue. */
  readonly why: string;
  /** What the runs lose. It follows "without". */
  readonly loss: string;
}

const versionMsMax = 10_000;

const buildOf = ({ source, command, version, hash }: Required<Omit<Build, "native">>): Build => ({
  source,
  command,
  version,
  hash,
});

/** @throws UsageError, BuildError */
export async function guestsOfStore(order: StoreOrder, kind: GuestChoice): Promise<StoreGuests> {
  const { target, name, facts, nodes } = order;
  const { go = {} } = facts;
  if (facts.isCore && (kind === "wasm" || kind === "native"))
    throw new UsageError(
      `${name} names a core, which runs only in the simulator's process; leave out the kind of guest`,
    );
  if (facts.isCore) return { builds: [], untested: [], sources: [] };
  requireUse(order);
  if (facts.inProcess && kind !== "wasm") return scriptGuests(order, kind);
  if (kind === "process")
    throw new UsageError(
      `${name} cannot run in the simulator's process: add inProcess: true to it, or leave that choice out`,
    );
  if (kind === "native") return nativeGuests(order);
  const problem = whyNotWebAssembly(nodes, Object.keys(go));
  if (problem !== undefined && kind === "wasm")
    throw new UsageError(`${name} cannot run as WebAssembly: ${problem}; give --guest native`);
  if (problem !== undefined) return nativeGuests(order, facts.go && withoutWebAssembly(name, problem));
  try {
    const advice =
      kind === "wasm" ? `to run it natively, give --guest native; ${drillAdvice(target)}` : drillAdvice(target);
    const built = await buildEach(target, go, (command, observer) => buildCommand(command, observer, advice));
    const builds = built.map(buildOf);
    const programs = { builds, isNative: false, budgetTerms: termsOfStore(facts.limits, name) };
    initialized(nodes, programs, name);
    return { builds, untested: built.flatMap((each) => each.untested), sources: [] };
  } catch (error) {
    if (kind === "wasm" || !(error instanceof NoWebAssembly)) throw error;
    return nativeGuests(order, withoutWebAssembly(name, error.reason));
  }
}

const withoutWebAssembly = (name: string, reason: string): Fallback => ({
  why: `${name} cannot run as WebAssembly (${reason})`,
  loss: "the stalls of goroutines and the check of leaks",
});

/** For a file with `inProcess`. In the process, it needs nothing of the operating system. */
async function scriptGuests(order: StoreOrder, kind: Exclude<GuestChoice, "wasm">): Promise<StoreGuests> {
  const { name, facts, nodes } = order;
  if (kind === "native") return compiledGuests(order);
  const need = typeof kind === "object" ? kind.need : statedNeedOf(order);
  if (need !== undefined) {
    const why = `${name} needs a real process (${need})`;
    if (kind === "process") throw new UsageError(`${why}, but it must run in the simulator's process; ${nativeRemedy}`);
    const checks = checksOfStates(facts).map((check) => `the check ${check}, `);
    const loss = `${checks.join("")}the fault lateFileCalls and the JavaScript debugger of --debug`;
    return { ...(await compiledGuests(order, { why, loss })), need };
  }
  return { builds: [], untested: [withoutStalls], sources: [], scripts: await scriptsOf(nodes) };
}

/** The need of a real process that the file shows without a run. */
function statedNeedOf({ facts, nodes }: StoreOrder): string | undefined {
  for (const [position, { commands }] of nodes.entries()) {
    const command = scriptCommandOf(commands);
    if ("need" in command) return `n${position + 1} ${command.need}`;
  }
  if (facts.has.includes("initialize")) return "the store file has initialize";
  return facts.logs && "the store file has logs";
}

/** Native guests that run the compiled forms of their modules. */
async function compiledGuests(order: StoreOrder, fallback?: Fallback): Promise<StoreGuests> {
  const compiledFiles = await compiledFilesOf(order.nodes);
  const nodes = withCompiledFiles(order.nodes, compiledFiles);
  const guests = await nativeGuests({ ...order, nodes, compiledFiles }, fallback);
  return { ...guests, compiledFiles, untested: [withoutLateFileCalls] };
}

async function nativeGuests(order: StoreOrder, fallback?: Fallback): Promise<StoreGuests> {
  const { target, name, facts, nodes } = order;
  const { go = {}, install } = facts;
  const lack = whyNoNativeGuests();
  const subject = fallback === undefined ? name : `${fallback.why}, so it`;
  if (lack !== undefined)
    throw new UsageError(`${subject} must run as a native guest, but ${lack}\n${drillAdvice(target)}`);
  if (fallback !== undefined) process.stderr.write(`${subject} runs natively, without ${fallback.loss}\n`);
  const programs = nodes.flatMap(({ initialize, commands }) => [...initialize, ...commands].map(programOf));
  const missing = programs.find((program) => !Object.hasOwn(go, program) && findProgram(program) === undefined);
  if (missing !== undefined) {
    const remedy =
      install === undefined ? "install it, give its whole path, or name its Go package in go" : `run: ${install}`;
    throw new UsageError(`${name}: the program ${missing} is not installed; ${remedy}`);
  }
  const builds = facts.go === undefined ? [] : (await nativeBuildsOf(target, go)).map(buildOf);
  const guests = { ...nativePrograms(builds, order), budgetTerms: termsOfStore(facts.limits, name) };
  const inputs = hashOfInputs(order, guests);
  const { value, sources } = new Remembered<LoadedPrograms>("programs", inputs).recallOr(() => {
    const { value: version, sources: ofVersion } = versionOf(name, facts, guests);
    const loaded = nativeProgramsOf(nodes, guests, name);
    const native = { ...loaded.value.native, ...(version && { version }) };
    return {
      value: { ...loaded.value, native },
      sources: [...ofVersion, ...loaded.sources, ...usedAs("read", ownBuildFiles())],
    };
  });
  return { builds, untested: [], ...value, sources };
}

/** The hash of the file is not enough, because it may compute its commands from variables or other files. */
function hashOfInputs({ facts, nodes }: StoreOrder, programs: Programs): string {
  const ofNodes = nodes.map((node) => inputsOf(programs, [...node.initialize, ...node.commands], node.files));
  return hashOf(JSON.stringify([facts, ofNodes, ownBuildFiles(), process.version, presentProcessor()]));
}

/** The command also shows whether the server behind a program such as java is installed. @throws UsageError */
function versionOf(name: string, { version, install }: StoreFacts, programs: Programs): Derived<string | undefined> {
  if (version === undefined) return { value: undefined, sources: [] };
  const { run } = runOnNode(programs, 0, [], undefined);
  const { exitCode, obstacle, lines, files } = run([version.map(String)], versionMsMax);
  if (exitCode === 0) return { value: versionIn(lines.join("\n")), sources: files?.host.sources ?? [] };
  const remedy =
    install === undefined ? "install the server, or correct the command" : `to install the server, run: ${install}`;
  throw new UsageError(
    [`${name}: ${obstacle ?? "the command of version failed"}; ${remedy}`, ...lines.slice(-5)].join("\n"),
  );
}

/** An installed program of a similar name must not be tested in place of the compiled one. @throws UsageError */
function requireUse({ name, facts: { go = {} }, nodes }: StoreOrder): void {
  const commands = nodes.flatMap((node) => node.commands);
  const [names, words] = [Object.keys(go), commands.flat().flatMap((word) => word.split(/[\s;&|]+/))];
  if (names.length === 0 || names.some((each) => words.includes(each))) return;
  throw new UsageError(
    `${name}: start runs "${programOf(commands[0] ?? [])}", but go names only ${names.join(", ")}; use the same name in both`,
  );
}
