/*
 * Finds the program of a command on this computer, and starts it in a guest's surroundings. These are the same for each
 * user: a guest gets no variable of the shell, and sees nothing in the real /tmp but what its command names.
 */
import { accessSync, constants, existsSync, realpathSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { sdkVariablesOf } from "../../../scenarios/drive/sdk-output.ts";
import { stackVariables, withStackOption } from "../../../scenarios/log/runtimes/table.ts";
import { sdkDirectory } from "./files/file-system.ts";
import { O, type OpenFile } from "./files/open-file.ts";
import type { Kernel } from "./kernel/kernel.ts";
import { type Image, imageOf } from "./kernel/loader.ts";
import type { Process } from "./kernel/process.ts";
import { guestName, homePath } from "./kernel/system-files.ts";
import { E, Obstacle, Refusal, resultText } from "./linux/errors.ts";
import { processorVariables } from "./linux/x86-64.ts";

/** A program with its arguments and its surroundings. */
export interface NativeCommand {
  readonly words: readonly string[];
  readonly variables?: ReadonlyMap<string, string>;
  /** The real paths of programs that Faultline has compiled, by their names. */
  readonly builds?: ReadonlyMap<string, string>;
  /** Further real files, by the paths at which the guest sees them. */
  readonly shown?: ReadonlyMap<string, string>;
  /** The working directory. Default: the data directory, or the real one if an argument is a relative path in it. */
  readonly directory?: string;
}

/** A build lies in a cache whose path differs between users, so guests see it here. */
const buildFolder = "/usr/local/bin";
const standardFolders = ["/usr/local/sbin", buildFolder, "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/** The places in which a guest has files of its own. */
const ownFolders = /(?<![\w./-])(?:\/tmp|\/var\/tmp|\/run|\/dev\/shm|\/data)\/[^/:\s"']+/g;

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch (error) {
    if (!(error instanceof Error && "code" in error)) throw error;
    return false;
  }
}

const findIn = (folders: readonly string[], name: string): string | undefined =>
  folders.map((folder) => resolve(folder, name)).find(isProgram);

/** Returns the real path of the program that the user's shell would run, if there is one. */
export const findProgram = (word: string): string | undefined =>
  findIn(word.includes("/") ? ["."] : [...(process.env["PATH"]?.split(":") ?? []), ...standardFolders], word);

/** By the user's PATH and the command. A search starts the same commands thousands of times. */
const searchPaths = new Map<string, string>();

function knownSearchPathOf(command: NativeCommand): string {
  const key = JSON.stringify([process.env["PATH"], command.words, [...(command.builds?.keys() ?? [])]]);
  const path = searchPaths.get(key) ?? searchPathOf(command).join(":");
  searchPaths.set(key, path);
  return path;
}

/** A script or `env` must find the programs that the command names, so their folders come before the usual ones. */
function searchPathOf({ words, builds }: NativeCommand): readonly string[] {
  const names = words
    .flatMap((word) => word.split(/[\s;&|()]+/))
    .filter((name) => /^\w[\w.+-]*$/.test(name) && !builds?.has(name));
  const unusual = names.flatMap((name) => {
    const [found, usual] = [findProgram(name), findIn(standardFolders, name)];
    return found === undefined || (usual !== undefined && realpathSync(usual) === realpathSync(found))
      ? []
      : dirname(found);
  });
  return [...new Set([...unusual, ...standardFolders])];
}

/** A plain word such as "server" is no path, also if a folder has that name. */
const isRelativePath = (word: string): boolean =>
  /^(?:\.\.?\/)?\w[\w-]*[./][\w./-]+$|^\.\.?\/\w/.test(word) && existsSync(word);

/** @throws Obstacle if the command names no program */
export function startCommand(kernel: Kernel, command: NativeCommand, output: OpenFile): Process {
  const { files, machine } = kernel;
  const {
    words,
    builds = new Map<string, string>(),
    directory = command.words.slice(1).some(isRelativePath) ? process.cwd() : homePath,
  } = command;
  const [word = ""] = words;
  const variables = new Map([
    ...Object.entries({
      HOME: homePath,
      HOSTNAME: machine.name,
      USER: guestName,
      PATH: knownSearchPathOf(command),
    }),
    ...Object.entries({ TZ: "UTC", ...processorVariables }),
    ...(command.variables ?? []),
  ]);
  const real = builds.has(word) ? undefined : findProgram(word);
  const named = [...words, ...variables.values(), directory, ...(real === undefined ? [] : [real, realpathSync(real)])];
  for (const path of named.flatMap((text) => text.match(ownFolders) ?? [])) {
    if (!path.startsWith(homePath) || real?.startsWith(path)) files.show(path, path);
  }
  for (const [name, path] of builds) files.show(`${buildFolder}/${name}`, path);
  for (const [path, realPath] of command.shown ?? []) files.show(path, realPath);
  const path = builds.has(word) ? `${buildFolder}/${word}` : (real ?? word);
  const start = files.entryAt(files.root, directory);
  const defaults = machine.version >= 3 ? Object.entries({ ...stackVariables, ...sdkVariablesOf(sdkDirectory) }) : [];
  const assignments = [...new Map([...defaults, ...variables])].map((pair) => pair.join("="));
  const image = imageFor(
    () =>
      imageOf((each) => files.entryAt(start, each), {
        path,
        words,
        variables: machine.version >= 3 ? assignments.map(withStackOption) : assignments,
      }),
    word,
  );
  const input = files.entryAt(files.root, "/dev/null").open(O.readOnly);
  return kernel.start(image, start, [typeof input === "number" ? output : input, output, output]);
}

function imageFor(find: () => Image, word: string): Image {
  try {
    return find();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const reasons = {
      [E.NOENT]: "the program or its interpreter does not exist",
      [E.NOEXEC]: "it is no program for Linux on x86-64",
    };
    throw new Obstacle(`cannot start ${word}: ${reasons[error.result] ?? resultText(error.result)}`);
  }
}
