/*
 * Reads the folder of test commands that `--target` names, and refuses one that cannot run.
 */

import { constants, existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { delimiter, dirname, join, relative, resolve } from "node:path";
import { shellWord } from "../../core/text.ts";
import { upgradedExcept } from "../../scenarios/plan/faults/upgrade-names.ts";
import { type CopySettings, copyFileName, copySettings } from "../../scenarios/targets/folder/copy/copy.ts";
import {
  isDriver,
  kindOf,
  lackOf,
  prefixRemedyOf,
  resemblesCommand,
  type Service,
  type TestFolder,
} from "../../scenarios/targets/folder/folder.ts";
import { asProcessTypes, readProcfile } from "../../scenarios/targets/folder/procfile.ts";
import { readSettings } from "../../scenarios/targets/folder/settings.ts";
import type { Untested } from "../../scenarios/verdict/untested.ts";
import { UsageError } from "../host/exit-code.ts";
import { hashOfTexts } from "../host/hash.ts";
import { isExecutable, isReadable, mayAccess } from "../host/paths.ts";
import { printNote } from "../host/print.ts";
import { hideSecrets, secretsNamedIn } from "../host/secrets.ts";
import { readTextFile } from "../host/text-file.ts";
import { readEnvFile, variablesOfProject } from "./env-file.ts";
import { secretsOfFolder } from "./folder-secrets.ts";
import {
  composeFileName,
  composeNameIn,
  type FolderTarget,
  noteOnManifests,
  parseFolderTarget,
  readGeneratedSettings,
} from "./folder-target.ts";

const backupFile = /(?:~|\.(?:bak|orig|swp))$/;
const sourceFile = /\.(?:c|cc|cpp|go|rs|java)$/;
/** A larger file is data, and reading it would delay each command. */
const programBytesMax = 500_000_000;

/** Only the simulator needs the certificates, for its date. */
export type FindCertificates = (
  paths: readonly string[],
  contents: readonly Buffer[],
) => NonNullable<TestFolder["certificates"]>;

/** What a Procfile or a compose file adds to the commands of its folder. */
export interface NamedServices extends Pick<TestFolder, "services" | "places"> {
  readonly given: { readonly [name: string]: string };
  /** Further variables. None of them counts as a setting, whatever its name is. */
  readonly variables?: TestFolder["variables"];
  /** It stands for the services in the hash. */
  readonly identity: unknown;
  /** The lines of the services, or the commands in their containers. */
  readonly scripts: readonly string[];
  /** Further texts that can have a certificate, or mention the report of a set-up. */
  readonly contents: readonly Buffer[];
  /** The paths of this computer that containers mount, and the files there that are commands of a container. */
  readonly sources: readonly string[];
  readonly mounted: readonly string[];
  readonly untested: readonly Untested[];
}

/** Reads a folder without containers. @param target see {@link parseFolderTarget} @throws UsageError */
export function readTestFolder(target: string, findCertificates?: FindCertificates): TestFolder {
  const { path, typed, compose, project } = parseFolderTarget(target);
  if (compose !== undefined) throw new UsageError(`${join(path, compose.name)}: ${noContainersInDrills}`);
  const services = project
    ? asProcessTypes(servicesOfProcfile(join(path, project.files[0] ?? "Procfile")))
    : servicesIn(path, readdirSync(path).sort());
  const given = project
    ? typed
    : givenSettings(
        path,
        typed,
        services.map(({ name }) => name),
      );
  const scripts = services.map(({ line }) => line);
  return readFolderWith(
    target,
    {
      ...(project && { variables: variablesOfProject(path) }),
      services,
      given,
      scripts,
      identity: services,
      contents: [],
      sources: [],
      mounted: [],
      untested: [],
    },
    findCertificates,
  );
}

const noCommandsInContainers =
  ". Put it beside the compose file, or into /opt/antithesis/test/v1/NAME of a container. If an entry point makes the load, call it from that driver instead";

/** Why a drill refuses a compose file, with the remedy. */
export const noContainersInDrills =
  "only faultline sim runs a compose file; for a drill, start the containers yourself, describe them in a nodes file, and give --target nodes:FILE";

/** Reads the commands and the settings of a folder whose services are known. @throws UsageError */
export function readFolderWith(target: string, named: NamedServices, findCertificates?: FindCertificates): TestFolder {
  const [{ compose, project, ...parsed }, { services, places, untested }] = [parseFolderTarget(target), named];
  const [path, home] = project ? [project.folder, project.from] : [parsed.path, parsed.path];
  const names = readdirSync(path).sort();
  // The scripts beside a compose file are often entry points, or build its images.
  const own = names
    .filter(
      (name) =>
        compose === undefined || (resemblesCommand(name) && !named.mounted.includes(join(realpathSync(path), name))),
    )
    .filter((name) => isCommand(path, name, names));
  for (const name of own.filter((it) => places?.[it] && !project))
    process.stderr.write(
      `faultline: ${join(path, name)} does not run, because a container has a command of that name\n`,
    );
  const commands = own.filter((name) => places?.[name] === undefined);
  if (commands.length === 0 && compose === undefined) refuseParentOfTests(path);
  const serviceNames = services.map(({ name }) => name);
  const isTyped = /[:,]except=/.test(target);
  const read = readSettings(isTyped ? named.given : upgradedSettings(named.given, serviceNames), serviceNames);
  if ("problem" in read) throw new UsageError(`${target}: ${read.problem}`);
  const variables = { ...named.variables, ...read.variables };
  requireExecutable(commands.map((name) => join(path, name)));
  const texts = commands.map((name) => readCommand(join(path, name), searchPathOf({ variables })));
  const scripts = [...texts.filter((text) => text.startsWith("#!")), ...named.scripts];
  const settings = { ...read, variables: { ...variables, ...Object.fromEntries(scripts.flatMap(secretsNamedIn)) } };
  const helpers = helpersOf({ path, home }, names, scripts);
  const hash = hashOfTexts([JSON.stringify([commands, named.identity, settings]), ...texts, ...helpers]);
  const contents = [...scripts, ...Object.values(settings.variables)]
    .map((text): Buffer => Buffer.from(text))
    .concat(helpers, named.contents);
  const mayReportSetup = services.length > 0 && contents.some((it) => setupWords.some((word) => it.includes(word)));
  // A path in a container means nothing on this computer.
  const paths = certificatePathsOf(
    home,
    contents.filter((it) => !named.contents.includes(it)),
  );
  const certificates = findCertificates?.([...named.sources, ...paths], contents) ?? [];
  const doubtful = names
    .filter(
      (name) =>
        /^(?:driver|first|singleton|parallel|serial|final|check)[-_]/i.test(name) &&
        !resemblesCommand(name) &&
        isExecutable(join(path, name)),
    )
    .map((name): Untested => ({ kind: "file", name, reason: "its name has no prefix of a command", isLasting: true }));
  const unused = services.length === 0 && names.find((name) => composeFileName.test(name));
  const folder = {
    ...(unused && { unusedComposeFile: join(path, unused) }),
    ...(scripts.some(checksHistory) && ownHistory),
    ...settings,
    ...copyIn(path),
    target,
    ...(project && { project }),
    path: realpathSync(home),
    hash,
    mayReportSetup,
    certificates,
    commands: [...commands, ...Object.keys(places ?? {})].sort(),
    services,
    ...(places && { places, untested: [...untested, ...doubtful] }),
  };
  const lack = lackOf(folder);
  if (lack !== undefined)
    throw new UsageError(`${path} ${lack}${compose && folder.commands.length === 0 ? noCommandsInContainers : ""}`);
  tellOfShellVariables(folder, compose ? scripts.filter((it) => !named.scripts.includes(it)) : scripts);
  hideSecrets(secretsOfFolder(folder, parsed.path, scripts));
  return folder;
}

/** A set-up for Antithesis keeps its tests in subfolders, as in test/v1/NAME. */
function refuseParentOfTests(path: string): void {
  const children = subfoldersOf(path);
  const tests = [...children, ...children.flatMap(subfoldersOf)].filter((folder) =>
    readdirSync(folder).some((name) => isDriver(name) || composeFileName.test(name)),
  );
  if (tests.length > 0)
    throw new UsageError(`${path} has no commands itself; give --target one of its subfolders: ${tests.join(", ")}`);
}

const subfoldersOf = (path: string): string[] =>
  readdirSync(path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !/^(?:\.|node_modules$)/.test(entry.name))
    .map(({ name }) => `${path.replace(/\/$/, "")}/${name}`)
    .filter((folder) => mayAccess(folder, constants.R_OK))
    .sort();

/** Such a script chooses its own workload and level, so the defaults could fail a correct system. */
const checksHistory = (script: string): boolean => /^[^#\n]*faultline\S*\s+["']?check\b.*history\.jsonl/m.test(script);
const ownHistory = { history: { workload: "none" } } as const;

function copyIn(path: string): Pick<TestFolder, "copy"> {
  const file = join(path, copyFileName);
  if (!existsSync(file)) return {};
  const copy = readGeneratedSettings<CopySettings>(file, copySettings);
  return { copy: { ...copy, from: realpathSync(copy.from) } };
}

const scriptBytesMax = 2 ** 20;
const namedPath =
  /(?<=(?:\$\{?TEST_DIR\}?|\$\(dirname "?\$0"?\)|\$\{0%\/\*\}|\/opt\/antithesis\/test\/v1\/[\w.-]+)"?\/)[\w./+-]+/g;

/** The contents of the helpers, and of the other files that a script or such a file names relative to the folder. */
function helpersOf(
  { path, home }: { readonly path: string; readonly home: string },
  names: readonly string[],
  scripts: readonly string[],
): readonly Buffer[] {
  const helpers = names
    .filter((name) => name.startsWith("helper_") && !backupFile.test(name))
    .map((name) => relative(home, join(path, name)));
  const found = new Set([...helpers, ...scripts.flatMap((text) => text.match(namedPath) ?? [])]);
  const contents: Buffer[] = [];
  for (const name of found) {
    const file = join(home, name);
    if (!isReadable(file) || statSync(file).size > programBytesMax) continue;
    const content = readFileSync(file);
    contents.push(content);
    if (content.length > scriptBytesMax) continue;
    for (const other of content.toString().match(namedPath) ?? []) found.add(other);
  }
  return contents;
}

/** The line itself, and the functions of the SDKs that write it. */
const setupWords = ["antithesis_setup", "setup_complete", "setupComplete", "SetupComplete"];

/** The folder, the paths that it names, and the folders of the files that it names. */
function certificatePathsOf(path: string, contents: readonly Buffer[]): string[] {
  const texts = contents.filter(({ length }) => length <= scriptBytesMax).map(String);
  const named = texts.flatMap((text) => text.match(namedPath) ?? []).map((name) => join(path, name));
  const absolute = texts.flatMap((text) => text.match(/(?<![\w./}-])\/[\w./+-]+\.(?:pem|crt|cer|p12|jks)\b/g) ?? []);
  return [path, ...absolute, ...named, ...named.filter(isReadable).map((file) => dirname(file))];
}

const searchPathOf = ({ variables }: Pick<TestFolder, "variables">): string[] =>
  (variables["PATH"] ?? process.env["PATH"])?.split(delimiter) ?? [];

function servicesOfProcfile(file: string): readonly Service[] {
  const services = readProcfile(readTextFile(file));
  if ("problem" in services) throw new UsageError(`${file}:${services.problem}`);
  return services;
}

function servicesIn(path: string, names: readonly string[]): readonly Service[] {
  if (names.includes("Procfile")) {
    const other = composeNameIn(path);
    if (other !== undefined)
      printNote(`the services come from the Procfile; to simulate the containers, give --target ${join(path, other)}`);
    return servicesOfProcfile(join(path, "Procfile"));
  }
  for (const name of names) {
    if (composeFileName.test(name)) {
      const text = `${join(path, name)} is not used under that name: name it compose.yaml, or give it to --target`;
      // A crash test beside a file with a rarer name must keep running.
      if (/^(?:docker-)?compose\.[\w-]+\.ya?ml$/.test(name) || !names.some(kindOf)) throw new UsageError(text);
      process.stderr.write(`faultline: ${text}\n`);
    }
    if (/^procfile(?:\.txt)?$/i.test(name))
      throw new UsageError(`${join(path, name)} would be ignored: name it Procfile`);
  }
  const note = noteOnManifests(path);
  if (note !== undefined && !names.some(kindOf)) throw new UsageError(note);
  // A crash test may use such a file as its data.
  if (note !== undefined) process.stderr.write(`faultline: ${note}\n`);
  return [];
}

/** Whether it is a helper, a backup, or the source of a compiled command among these names. */
export const isNoCommand = (name: string, names: readonly string[]): boolean =>
  /^(?:\.|helper_|Procfile$)/.test(name) ||
  backupFile.test(name) ||
  (sourceFile.test(name) && names.includes(name.replace(sourceFile, "")));

/** A check with a mistake in its name must not be left out in silence. */
function isCommand(path: string, name: string, names: readonly string[]): boolean {
  const file = join(path, name);
  if (isNoCommand(name, names)) return false;
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory()) return false;
  if (kindOf(name) !== undefined) return true;
  if (isExecutable(file))
    throw new UsageError(`${file} is executable, but has no known prefix: ${prefixRemedyOf(name)}`);
  return false;
}

function requireExecutable(files: readonly string[]): void {
  const lacking = files.filter((file) => existsSync(file) && !(isExecutable(file) && isReadable(file)));
  if (lacking.length === 0) return;
  const subject = lacking.length === 1 ? `${lacking.join()} is` : `${lacking.length} commands are`;
  throw new UsageError(`${subject} not executable: run chmod +rx ${lacking.map(shellWord).join(" ")}`);
}

/** Returns its bytes as a text. */
function readCommand(file: string, searchPath: readonly string[]): string {
  if (!existsSync(file))
    throw new UsageError(`${file} is a link to a missing file: build that file, or correct the link`);
  const text = readFileSync(file, "latin1");
  const problem = problemOfCommand(text, searchPath, isExecutable);
  if (problem !== undefined) throw new UsageError(`${file} ${problem}`);
  return text;
}

/** Says why a file with these bytes cannot run, with the remedy. @param isProgram looks at the files of its machine */
export function problemOfCommand(
  text: string,
  searchPath: readonly string[],
  isProgram: (path: string) => boolean,
): string | undefined {
  if (text.startsWith("\x7fELF")) return undefined;
  if (/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/.test(text))
    return "begins with a byte order mark: save it as UTF-8 without one";
  const [, interpreter, rest = ""] = /^#![ \t]*(\S+)(.*)/.exec(text) ?? [];
  if (interpreter === undefined)
    return "is no program for Linux, and names no interpreter: make #!/bin/sh or a similar line its first";
  if (/^.*\r/.test(text) || (/sh\b/.test(interpreter + rest) && text.includes("\r\n")))
    return "has Windows line ends: save it with LF, for example with dos2unix";
  const remedy = "install it, or correct the first line";
  if (!isProgram(resolve("/", interpreter)))
    return `needs the interpreter ${interpreter}, which does not exist: ${remedy}`;
  const program = interpreter.endsWith("/env") ? /^\s+(?:-S\s*)?(\w[\w.+-]*)(?:\s|$)/.exec(rest)?.[1] : undefined;
  if (program === undefined || searchPath.some((folder) => isProgram(join(folder, program)))) return undefined;
  return `needs the interpreter ${program}, which is not in PATH: ${remedy}`;
}

/** The command line overrides the file .env. */
function givenSettings(
  path: string,
  typed: FolderTarget["typed"],
  services: readonly string[],
): { [name: string]: string } {
  const file = join(path, ".env");
  const lines = statSync(file, { throwIfNoEntry: false })?.isFile() ? readEnvFile(file) : [];
  // The order of the variables moves a program's memory, so recorded digests need this one.
  const ofFile = lines.toSorted((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
  const all = Object.fromEntries([...ofFile.map(({ name, value }) => [name, value]), ...Object.entries(typed)]);
  for (const { name, value, place } of lines.filter((line) => all[line.name] === line.value)) {
    const alone = readSettings(upgradedSettings({ [name]: value }, services), services);
    if ("problem" in alone) throw new UsageError(`${place}: ${alone.problem}`);
  }
  return all;
}

/** The files that `crash` and `test` have kept have the spellings of their release. */
const upgradedSettings = (given: { readonly [name: string]: string }, services: readonly string[]) =>
  given["except"] === undefined ? given : { ...given, except: upgradedExcept(given["except"], services) };

const providedVariable = /^(?:PATH|HOME|PWD|OLDPWD|USER|HOSTNAME|LANG|TZ|TEST_DIR|VIRTUAL_ENV|ANTITHESIS_\w+)$/;

/** `SYNC=off faultline sim` would otherwise seem to test that setting. */
export function tellOfShellVariables({ variables, copy, project }: TestFolder, scripts: readonly string[]): void {
  const used = new Set(
    scripts.flatMap((text) => text.match(/(?<=\$\{?|(?:env|ENV)\S{0,12}["'.])[A-Z][A-Z\d_]*\b/g) ?? []),
  );
  for (const name of used) {
    if (process.env[name] === undefined || name in variables || providedVariable.test(name)) continue;
    const how = copy
      ? `${name}="$${name}" before the command`
      : project
        ? `--set ${name}="$${name}"`
        : `--target FOLDER:${name}="$${name}"`;
    process.stderr.write(`faultline: the commands do not get ${name} from your shell; to pass it, write ${how}\n`);
  }
}
