/*
 * faultline init writes a first folder of test commands, a first store file, a nodes file, or a pipeline for CI.
 */

import { closeSync, lstatSync, openSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { findPackageJSON } from "node:module";
import { dirname, join, normalize, resolve } from "node:path";
import { namesStore } from "../../../scenarios/targets/store/store-name.ts";
import { newCommand, runVerb } from "../../host/command.ts";
import { faultlineLine } from "../../host/command-line.ts";
import { exitCodes, UsageError } from "../../host/exit-code.ts";
import { addHelp, type HelpText } from "../../host/help.ts";
import { type Label, row } from "../../host/labels.ts";
import { createDirectory, writingTo } from "../../host/output.ts";
import { unlessFailsWith } from "../../host/paths.ts";
import { printLines } from "../../host/print.ts";
import { hasTestScript, pipelineOf, pipelinePath } from "./pipeline.ts";
import { coreTemplate, folderTemplate, inProcessTemplate, servicesTemplate, storeTemplate } from "./templates.ts";

interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** The text of a nodes file, and the remarks that the command prints about it. */
export interface NodesDraft {
  readonly text: string;
  readonly remarks: readonly { readonly label: Label; readonly text: string }[];
}

/** Reads one host of a running cluster. */
export type DiscoverNodes = (host: {
  readonly login: string;
  readonly unit: string | undefined;
}) => Promise<NodesDraft>;

interface InitFlags {
  readonly ci?: boolean;
  readonly core?: boolean;
  readonly inProcess?: boolean;
  readonly services?: boolean;
  readonly nodes?: string;
  readonly unit?: string;
}

/** The command that installs those packages that a module in this folder cannot import. Empty if none is missing. */
function installing(names: readonly string[], folder: string): string[] {
  const importer = resolve(folder, "module.ts");
  const missing = names.filter(
    (name) => unlessFailsWith(["ERR_MODULE_NOT_FOUND"], () => findPackageJSON(name, importer)) === undefined,
  );
  return missing.length === 0 ? [] : [`npm install -D ${missing.join(" ")}`];
}

const withVitest = (target: string): string =>
  [...installing(["vitest", "fast-check"], target), "npx vitest run"].join(" && ");
const simulating = (target: string, ...flags: string[]): string => faultlineLine(["sim", ...flags, "--target", target]);

/** The examples that a flag selects. Each is a folder. */
const folders = {
  services: { flag: "--services", name: "visits", files: () => servicesTemplate, next: simulating },
  inProcess: { flag: "--in-process", name: "register", files: inProcessTemplate, next: withVitest },
  core: {
    flag: "--core",
    name: "paxos",
    files: coreTemplate,
    next: (target: string) => simulating(`${target.replace(/\/$/, "")}/messages.ts`, "--no-keep-going"),
  },
} as const;
type Folder = (typeof folders)[keyof typeof folders];

const help: HelpText = {
  examples: [
    "faultline init crash-test",
    "faultline init --services visits",
    "faultline init kv.ts",
    "faultline init --in-process register",
    "faultline init --core paxos",
    "faultline init --ci register/kv.ts",
    "faultline init --nodes admin@etcd1 staging.yaml",
  ],
};

/** @param argv after the command @returns the exit code of the process */
export function runInit(argv: readonly string[], discover: DiscoverNodes): Promise<number> {
  const program = newCommand("faultline init")
    .description(
      "Writes a first crash test, test of services, store file, nodes file or pipeline. It never overwrites a file.",
    )
    .argument(
      "<NAME>",
      "a new or empty folder, or a new file that ends in .ts. With --nodes, a new file that ends in .yaml. With --ci, your store file",
    )
    .optionsGroup("What to write, instead of a crash test or a store file:")
    .option("--services", "write a test of services, whose example needs Redis")
    .option("--in-process", "write a folder with nodes in TypeScript, their store file and a test for vitest")
    .option("--core", "write a folder with a protocol without I/O, its thin server, and tests of both")
    .option(
      "--ci",
      "write a workflow for GitHub Actions: tests and kept plans on each pull request, a search each night",
    )
    .option("--nodes <login>", "write the nodes file of your etcd cluster, by reading only this one host over ssh")
    .option("--unit <name>", "with --nodes: the unit, container or static pod, if the host runs several members")
    .optionsGroup("Help:");
  addHelp(program, argv, help);
  return runVerb(program, argv, (name: string, flags: InitFlags) => {
    const { nodes: login, unit } = flags;
    const chosen = (["inProcess", "core", "services"] as const).filter((it) => flags[it]).map((it) => folders[it]);
    const given = [
      ...chosen.map(({ flag }) => flag),
      ...(flags.ci ? ["--ci"] : []),
      ...(login === undefined ? [] : ["--nodes"]),
    ];
    if (given.length > 1) throw new UsageError(`${given.join(" and ")} write different examples; give only one`);
    if (login === undefined) {
      if (unit !== undefined) throw new UsageError("--unit applies only to a nodes file; add --nodes USER@HOST");
      return flags.ci ? initPipeline(name) : init(name, chosen[0]);
    }
    return initNodes(name, () => discover({ login, unit }));
  });
}

async function initNodes(path: string, draft: () => Promise<NodesDraft>): Promise<number> {
  if (!/\.ya?ml$/.test(path))
    throw new UsageError(`"${path}": the nodes file is in YAML; give a name such as staging.yaml`);
  if (isTaken(path)) throw existsAlready(path);
  const { text, remarks } = await draft();
  createAll([{ path, text, mode: 0o666 }]);
  const next = faultlineLine(["drill", "leader-killed", "--target", `nodes:${path}`, "--dry-run"]);
  return report([path], next, remarks);
}

function initPipeline(storeFile: string): number {
  const usesVitest = !hasTestScript();
  const text = pipelineOf(storeFile, { usesVitest });
  if (isTaken(pipelinePath)) throw new UsageError(`${pipelinePath} exists already: edit it, or move it aside`);
  createAll([{ path: pipelinePath, text, mode: 0o666 }]);
  const commit = "commit the workflow with package-lock.json and Faultline's packed file, which npm ci needs";
  return report([pipelinePath], [...installing(usesVitest ? ["vitest"] : [], "."), commit].join(", then "));
}

function report(written: readonly string[], next: string, remarks: NodesDraft["remarks"] = []): number {
  printLines(process.stdout, [
    ...written.flatMap((path) => row("wrote", path)),
    ...remarks.flatMap(({ label, text }) => row(label, text)),
    ...row("advice", `next: ${next}`),
  ]);
  return exitCodes.passed;
}

const isTaken = (path: string): boolean =>
  writingTo(path, () => lstatSync(path, { throwIfNoEntry: false })) !== undefined;

const existsAlready = (name: string) => new UsageError(`${name} exists already: give another name, or move it aside`);

function init(name: string, folder: Folder | undefined): number {
  if (name === "") throw new UsageError("the name is empty: give one such as crash-test or kv.ts");
  if (name.includes(":"))
    throw new UsageError(`${name}: a colon begins the settings of --target; give a name without one`);
  // Without a slash, a name such as redis would mean the built-in target.
  const target = /^\.{0,2}\//.test(name) ? name : `./${name}`;
  const isStore = namesStore(target);
  if (isStore && folder)
    throw new UsageError(`${name}: ${folder.flag} writes a folder; give a name such as ${folder.name}`);
  if (isStore && !/\.m?ts$/.test(name))
    throw new UsageError(`${name}: the first store file is a module in TypeScript; give a name that ends in .ts`);
  const path = normalize(name);
  const isFree = writingTo(name, () => {
    const found = lstatSync(path, { throwIfNoEntry: false });
    return found === undefined || (!isStore && found.isDirectory() && readdirSync(path).length === 0);
  });
  if (!isFree) throw existsAlready(name);
  const files = isStore
    ? [{ path, text: storeTemplate(), mode: 0o666 }]
    : Object.entries(folder?.files() ?? folderTemplate).map(([file, text]) => ({
        path: join(path, file),
        text,
        mode: text.startsWith("#!") ? 0o777 : 0o666,
      }));
  createAll(files);
  const next = isStore
    ? `fill in its three numbered parts, then run ${faultlineLine(["sim", "--search-runs", "10", "--target", target])}`
    : (folder?.next ?? simulating)(target);
  const written = files.map((file) => file.path);
  return report(written, next);
}

/** Creates all files or none. It renames nothing, because that would replace a file that has appeared meanwhile. */
function createAll(files: readonly NewFile[]): void {
  const created: { readonly path: string; readonly handle: number }[] = [];
  try {
    for (const { path, text, mode } of files) {
      writingTo(path, () => {
        createDirectory(dirname(path));
        const handle = openSync(path, "wx", mode);
        created.push({ path, handle });
        writeFileSync(handle, text);
      });
    }
  } catch (error) {
    for (const { path } of created) rmSync(path);
    throw error;
  } finally {
    for (const { handle } of created) closeSync(handle);
  }
}
