/*
 * Gives a node's machine what it has before its first start: the prepared files, those of the commands of `initialize`,
 * and a date on which its certificates are valid.
 */

import { isUtf8 } from "node:buffer";
import { shellWord } from "../../../core/text.ts";
import { type DirectoryNode, nodeAt } from "../../../scenarios/disk/file-tree.ts";
import { largeBudgets, simulatedBudgets } from "../../../scenarios/plan/budget-limits.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { Budgets } from "../../../scenarios/run/budget/budgets.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import { type LoneOutcome, machineWithData, runAlone } from "../../linux/alone.ts";
import { firstWallUs } from "../../machine/clock.ts";
import type { Machine } from "../../machine/machine.ts";
import { SimRandom } from "../../machine/random.ts";
import { Remembered } from "./cached-work.ts";
import { certificatesIn, timeWithin, validityOf } from "./certificates.ts";
import { type Commands, type DataFile, dataDirectory, ipOf, type PreparedNode } from "./preparation.ts";
import { inputsOf, type Programs, startCommands } from "./programs.ts";
import { keep, kept } from "./shared-cache.ts";

/** A node whose commands of `initialize` have run. */
interface InitializedNode extends PreparedNode {
  /** What those commands have used. */
  readonly sources: readonly Source[];
}

const initializeMsMax = 600_000;
const shownLinesMax = 15;

/** The files count as synced. */
export function setUpMachine({ disk: { tree }, clock }: Machine, files: readonly DataFile[], wallMs?: number): void {
  const below = files.map((file) => ({ ...file, path: `${dataDirectory}/${file.path}` }));
  const all: readonly DataFile[] = [{ path: dataDirectory, permissions: 0o700 }, ...below];
  if (wallMs !== undefined) clock.jump(wallMs - firstWallUs / 1_000);
  for (const { path, permissions, bytes, target } of all) {
    const [name = "", ...folders] = path.split("/").slice(1).reverse();
    const directory = folders.reduceRight((parent: DirectoryNode, folder) => {
      const found = nodeAt({ directory: parent, name: folder });
      return found?.type === "directory" ? found : parent;
    }, tree.root);
    const node = bytes ? tree.newFile(permissions) : target ? tree.newSymlink(target) : tree.newDirectory(permissions);
    tree.add({ directory, name }, node);
    if (node.type === "file" && bytes !== undefined) tree.write(node, 0, bytes);
  }
  tree.syncAll();
}

const certificatesOf = (nodes: readonly PreparedNode[]): readonly string[] =>
  nodes.flatMap(({ files }) => files).flatMap(({ bytes }) => certificatesIn(Buffer.from(bytes ?? [])));

/** Whether `prepare` has written a certificate in the format PEM. */
export const hasCertificates = (nodes: readonly PreparedNode[]): boolean => certificatesOf(nodes).length > 0;

/** Returns what `prepare` has made the first time with these settings. @param name as in `StoredScript.keptFiles` */
export function firstOf(
  name: string,
  settings: Plan["settings"],
  nodes: readonly PreparedNode[],
): readonly PreparedNode[] {
  const key = `${name}-${hashOf(JSON.stringify(settings ?? {}))}`;
  return kept(key) ?? keep(key, nodes);
}

/** The wall clock at the start of a run. Undefined: no certificate is newer than the usual date. */
export function wallMsFor(nodes: readonly PreparedNode[]): number | undefined {
  return timeWithin(certificatesOf(nodes).flatMap(validityOf), firstWallUs / 1_000);
}

/** Runs commands on a copy of that node's machine, which reaches no other one. */
export function runOnNode(
  programs: Programs,
  position: number,
  files: readonly DataFile[],
  wallMs: number | undefined,
) {
  const lone = machineWithData({ name: `n${position + 1}`, ip: ipOf(position) });
  const budgets = new Budgets({ defaults: simulatedBudgets, large: largeBudgets, nowMs: () => lone.timeline.nowMs });
  if (programs.budgetTerms) budgets.terms = programs.budgetTerms;
  const machine = { ...lone, meter: budgets.meterOf(lone.name) };
  setUpMachine(machine, files, wallMs);
  machine.disk.countIn(machine.meter, "disk");
  machine.meter.noteStart();
  const run = (commands: Commands, limitMs: number): LoneOutcome =>
    runAlone(
      machine,
      (start) => startCommands(programs, commands, { ...start, random: new SimRandom(position) }),
      limitMs,
    );
  return { machine, run, budgets };
}

/**
 * The cache keeps the result while the inputs stay the same. So the commands run once for a search, and not for a replay.
 *
 * @param fileName of the store file, for errors
 * @throws BuildError
 */
export function initialized(
  nodes: readonly PreparedNode[],
  programs: Programs,
  fileName: string,
): readonly InitializedNode[] {
  return nodes.map((given, position) => {
    const node = { ...given, files: given.files.map((file) => withProjectPaths(file, programs)) };
    if (node.initialize.length === 0) return { ...node, sources: [] };
    const wallMs = wallMsFor(nodes);
    const inputs = [position, wallMs, inputsOf(programs, node.initialize, node.files)];
    const { value: files, sources } = new Remembered<readonly DataFile[]>("initialized", inputs).recallOr(() =>
      initialize(node, runOnNode(programs, position, node.files, wallMs), fileName),
    );
    return { ...node, files, sources };
  });
}

/** A path of another length would damage a binary file. */
function withProjectPaths(file: DataFile, { project }: Programs): DataFile {
  const { bytes } = file;
  if (project === undefined || bytes === undefined || bytes.includes(0) || !isUtf8(bytes)) return file;
  return { ...file, bytes: Buffer.from(project.rewritten(Buffer.from(bytes).toString())) };
}

function initialize(node: PreparedNode, { machine, run, budgets }: ReturnType<typeof runOnNode>, fileName: string) {
  const sources: Source[] = [];
  for (const command of node.initialize) {
    const { exitCode, obstacle, lines, files, refusals } = run([command], initializeMsMax);
    sources.push(...(files?.host.sources ?? []));
    if (budgets.excess)
      throw new BuildError(`${fileName}: initialize: ${budgets.excess.text}; ${budgets.excess.remedy}`);
    if (exitCode === 0) continue;
    const end =
      exitCode === undefined ? `does not end within ${initializeMsMax} ms` : `ends with exit code ${exitCode}`;
    const problem = obstacle ?? `${command.map(shellWord).join(" ")} ${end} on ${machine.name}`;
    throw new BuildError(
      [`${fileName}: initialize: ${problem}`, ...lines.slice(-shownLinesMax), ...refusals].join("\n"),
    );
  }
  const data = machine.disk.tree.root.entries.get(dataDirectory.slice(1));
  return { value: data?.type === "directory" ? filesBelow(data, "") : [], sources };
}

function filesBelow(directory: DirectoryNode, prefix: string): DataFile[] {
  return [...directory.entries].flatMap(([name, node]) => {
    const file = { path: `${prefix}${name}`, permissions: node.permissions };
    if (node.type === "directory") return [file, ...filesBelow(node, `${file.path}/`)];
    return node.type === "file"
      ? { ...file, bytes: node.content.read(0, node.content.size) }
      : { ...file, target: node.target };
  });
}
