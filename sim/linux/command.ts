/*
 * Starts a command in a guest's surroundings. These are the same for each
 * user: a guest gets no variable of the shell, and sees nothing in the real /tmp but what its command names.
 */

import { existsSync, realpathSync } from "node:fs";
import { isBelow } from "../../reports/host/paths.ts";
import { stackVariables, withStackOption } from "../../scenarios/history/logs/runtimes/table.ts";
import { sdkVariablesOf } from "../../scenarios/run/logs/sdk-output.ts";
import { type ContainerStart, startInContainer } from "./container-command.ts";
import { linkEntry } from "./files/entry.ts";
import { sdkDirectory } from "./files/file-system.ts";
import type { OpenFile } from "./files/open-file.ts";
import type { Project } from "./files/project.ts";
import { rootOf } from "./files/root.ts";
import type { Kernel } from "./kernel/kernel.ts";
import { type Image, imageOf } from "./kernel/loader.ts";
import type { Process } from "./kernel/process.ts";
import { guestName, homePath } from "./kernel/system-files.ts";
import { processor } from "./processor/current.ts";
import { credentialsOf, guestCredentials } from "./ptrace/credentials.ts";
import { E, Obstacle, Refusal, resultText } from "./ptrace/errors.ts";
import { buildFolder, findProgram, searchPathOf } from "./search-path.ts";

/** A program with its arguments and its surroundings. */
export interface NativeCommand {
  readonly words: readonly string[];
  readonly variables?: ReadonlyMap<string, string>;
  /** It runs in the image of its machine. Of the other fields, only its words, variables and directory then count. */
  readonly container?: ContainerStart | undefined;
  /** The real paths of programs that Faultline has compiled, by their names. */
  readonly builds?: ReadonlyMap<string, string>;
  /** Further real files, by the paths at which the guest sees them. */
  readonly shown?: ReadonlyMap<string, string>;
  /** Real paths that it uses, although its words do not have them. */
  readonly named?: readonly string[];
  /** Real directories in whose place the guest sees a symbolic link, each with its target. */
  readonly links?: ReadonlyMap<string, string>;
  /** The working directory. Default: the data directory, or the real one if an argument is a relative path in it. */
  readonly directory?: string;
  /** Absent: the guest sees all files at their real paths. */
  readonly project?: Project | undefined;
  /** The node creates these itself, so it must not see what a real process has left there. */
  readonly ownPaths?: readonly string[] | undefined;
}

/** The places in which a guest has files of its own. */
const ownFolders = /(?<![\w./-])(?:\/tmp|\/var\/tmp|\/run|\/dev\/shm|\/data)\/[^/:\s"']+/g;

/** A plain word such as "server" is no path, also if a folder has that name. */
const isRelativePath = (word: string): boolean =>
  /^(?:\.\.?\/)?\w[\w-]*[./][\w./-]+$|^\.\.?\/\w/.test(word) && existsSync(word);

/** What the user's shell adds to a command. Its paths are real. */
export interface Surroundings {
  /** Of the command's own program. */
  readonly path: string;
  readonly directory: string;
  readonly searchPath: string;
  /** All programs that were found for it, with and without their links. */
  readonly programs: readonly string[];
}

/** Looks the command's programs up, and chooses its working directory. */
export function surroundingsOf(command: NativeCommand): Surroundings {
  const { words, builds = new Map<string, string>() } = command;
  const { directory = words.slice(1).some(isRelativePath) ? process.cwd() : homePath } = command;
  const [word = ""] = words;
  const { folders, programs } = searchPathOf(words, [...builds.keys()]);
  const real = builds.has(word) ? undefined : findProgram(word);
  const path = builds.has(word) ? `${buildFolder}/${word}` : (real ?? word);
  const searchPath = command.variables?.get("PATH") ?? folders.join(":");
  const found = [...(real === undefined ? [] : [real]), ...programs];
  return { path, directory, searchPath, programs: found.flatMap((each) => [each, realpathSync(each)]) };
}

/** Returns the paths in the command that lie in a folder such as /tmp, where a guest normally sees no real files. */
export function namedPathsOf(command: NativeCommand, surroundings: Surroundings): readonly string[] {
  const { path, directory, searchPath, programs } = surroundings;
  return [
    ...command.words,
    searchPath,
    ...(command.variables?.values() ?? []),
    directory,
    ...programs,
    ...(command.named ?? []),
  ]
    .flatMap((text) => (command.project?.rewritten(text) ?? text).match(ownFolders) ?? [])
    .filter((named) => (!named.startsWith(homePath) || path.startsWith(named)) && !command.ownPaths?.includes(named));
}

/** @throws Obstacle if the command names no program */
export function startCommand(kernel: Kernel, command: NativeCommand, output: OpenFile): Process {
  const { files, machine } = kernel;
  if (command.container !== undefined) {
    const { container, words, directory = "/" } = command;
    const variablesWith = (usual: Variables) =>
      variablesOf(command, { HOSTNAME: machine.network.namesOf(machine).hostname, ...usual });
    return startInContainer(kernel, { ...container, words, directory, variablesWith }, output);
  }
  const surroundings = surroundingsOf(command);
  const { path, directory, searchPath } = surroundings;
  const inGuest = (text: string): string => command.project?.rewritten(text) ?? text;
  showFiles(kernel, command, surroundings);
  const start = files.entryAt(files.root, command.project?.pathOf(directory) ?? directory);
  const isRoot = rootOf(machine)?.user?.isRoot === true;
  const credentials = isRoot ? credentialsOf({ uid: 0, gid: 0, groups: [] }) : guestCredentials;
  const usual = {
    HOME: homePath,
    HOSTNAME: machine.name,
    USER: isRoot ? "root" : guestName,
    PATH: searchPath,
    TZ: "UTC",
  };
  const call = {
    path: inGuest(path),
    words: command.words.map(inGuest),
    variables: variablesOf(command, usual).map(inGuest),
  };
  const image = imageFor(
    () => imageOf((each) => files.entryAt(start, each), call, credentials),
    command.words[0] ?? path,
  );
  return kernel.start({ image, directory: start, credentials, output });
}

function showFiles({ files, machine }: Kernel, command: NativeCommand, surroundings: Surroundings): void {
  const { project, builds = [], shown = [] } = command;
  if (project !== undefined) files.host.showProject(project);
  // A program may know the real path from its build, as in the first line of a script that pip has installed.
  for (const path of project?.root.match(ownFolders) ?? []) files.showUnlisted(path);
  const user = rootOf(machine)?.user;
  const writable = user === undefined ? [] : ["/tmp", homePath, ...user.folders];
  for (const path of namedPathsOf(command, surroundings))
    if (!writable.some((folder) => isBelow(path, folder))) files.show(path, path);
  for (const [name, path] of builds) files.show(`${buildFolder}/${name}`, path);
  for (const [path, realPath] of shown) files.show(path, realPath);
  for (const [path, target] of command.links ?? []) {
    files.show(path, path);
    files.mount(
      path,
      linkEntry(() => target),
    );
  }
}

type Variables = { readonly [name: string]: string };

function variablesOf(command: NativeCommand, usual: Variables): readonly string[] {
  const defaults = {
    ...stackVariables,
    ...sdkVariablesOf(sdkDirectory),
    PYTHONDONTWRITEBYTECODE: "1",
    ...usual,
    ...processor.identity.variables,
  };
  const all = [...new Map([...Object.entries(defaults), ...(command.variables ?? [])])].map((pair) => pair.join("="));
  return all.map(withStackOption);
}

function imageFor(find: () => Image, word: string): Image {
  try {
    return find();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const reasons = {
      [E.NOENT]: "the program or its interpreter does not exist",
      [E.NOEXEC]: `it is no program for Linux on ${processor.names.text}; build it for linux/${processor.names.image}, or begin a script with #!`,
    };
    throw new Obstacle(`cannot start ${word}: ${reasons[error.result] ?? resultText(error.result)}`);
  }
}
