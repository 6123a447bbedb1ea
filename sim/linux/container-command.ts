/*
 * Starts a command in a container, as `docker run` and `docker exec` do. Its program, its variables and its user come
 * only from the image and from the description of the container.
 */

import { posix } from "node:path";
import type { ContainerUser } from "../../scenarios/targets/folder/container.ts";
import { longs } from "./bytes.ts";
import { type Entry, NamedFile, rights } from "./files/entry.ts";
import { fileType, O, type OpenFile } from "./files/open-file.ts";
import { Pipe, PipeEnd } from "./files/pipes.ts";
import type { Kernel } from "./kernel/kernel.ts";
import { type Image, imageOf } from "./kernel/loader.ts";
import type { Process } from "./kernel/process.ts";
import { processor } from "./processor/current.ts";
import { type Credentials, credentialsOf } from "./ptrace/credentials.ts";
import { E, Refusal, resultText, unlessRefusal } from "./ptrace/errors.ts";
import { standardFolders } from "./search-path.ts";

/** How a command runs in its container. The fields other than `role` are those of `Container`. */
export interface ContainerStart {
  /** Each start of the machine has at most one main command, which comes first. */
  readonly role: "main" | "exec";
  readonly user: ContainerUser;
  readonly hasInit?: boolean;
  readonly keepsInputOpen?: boolean;
  readonly limits?: { readonly [name: string]: { readonly soft: number; readonly hard: number } };
}

interface ContainerCommand extends ContainerStart {
  readonly words: readonly string[];
  readonly directory: string;
  /** Gets the variables that Docker adds, and returns all of them. */
  variablesWith(defaults: { readonly [name: string]: string }): readonly string[];
}

/** Docker's names for the resources of getrlimit(2), in their order. */
const resourceNames =
  "cpu fsize data stack core rss nproc nofile memlock as locks sigpending msgqueue nice rtprio rttime";
/** Some programs close each descriptor up to the soft limit, which would take a million simulated calls. */
const defaultLimits = { nofile: { soft: 16_384, hard: 1_048_576 } };

/** Thrown if the program cannot start. Its command then ends with this code, as in Docker. */
export class StartFailure extends Error {
  readonly code: number;

  constructor(message: string, code: number) {
    super(message);
    this.code = code;
  }
}

const exitCodes = { cannotRun: 126, notFound: 127 };

/** @throws StartFailure */
export function startInContainer(kernel: Kernel, command: ContainerCommand, output: OpenFile): Process {
  const { files } = kernel;
  const { words, role, user } = command;
  const [word = ""] = words;
  const credentials = credentialsOf(user);
  const directory = unlessRefusal(() => files.entryAt(files.root, command.directory));
  if (directory?.type !== fileType.directory)
    refuse(word, `its working directory ${command.directory} is no directory; correct working_dir`);
  const find = (path: string): Entry => files.entryAt(directory, path, true, credentials);
  const variables = command.variablesWith({ PATH: standardFolders.join(":"), HOME: homeOf(kernel, user) });
  const path = word.includes("/") ? word : search(word, variables, find, credentials);
  const process = kernel.start({
    image: explainedImageOf(find, { path, words, variables }, credentials),
    directory,
    credentials,
    role: role === "main" && command.hasInit ? "belowInit" : role,
    // This end is also a writer, so its reader waits forever.
    input: role === "main" && command.keepsInputOpen ? new PipeEnd(new Pipe(), O.readWrite) : undefined,
    output,
  });
  const limits: ContainerStart["limits"] = { ...defaultLimits, ...command.limits };
  for (const [resource, name] of resourceNames.split(" ").entries()) {
    const limit = limits[name];
    if (limit !== undefined) process.limits.set(resource, longs(limit.soft, limit.hard));
  }
  return process;
}

function refuse(word: string, reason: string, code = exitCodes.notFound): never {
  throw new StartFailure(`faultline cannot start ${word}: ${reason}`, code);
}

function homeOf({ files }: Kernel, { uid }: ContainerUser): string {
  const entry = unlessRefusal(() => files.entryAt(files.root, "/etc/passwd"));
  const file = entry?.type === fileType.file ? entry.open(O.readOnly) : undefined;
  if (!(file instanceof NamedFile)) return "/";
  const bytes = file.readAt(0, file.status().size);
  file.drop();
  const lines = typeof bytes === "number" ? [] : Buffer.from(bytes).toString().split("\n");
  return lines.map((line) => line.split(":")).find((fields) => fields[2] === `${uid}`)?.[5] || "/";
}

/** Without a program that the user may run, it returns another file of that name, whose start explains the problem. */
function search(word: string, variables: readonly string[], find: (path: string) => Entry, who: Credentials): string {
  const folders =
    variables
      .find((it) => it.startsWith("PATH="))
      ?.slice("PATH=".length)
      .split(":") ?? [];
  const paths = folders
    .map((folder) => posix.join(folder, word))
    .filter((path) => unlessRefusal(() => find(path))?.type === fileType.file);
  return (
    paths.find((path) => find(path).allows(rights.execute, who)) ??
    paths[0] ??
    refuse(word, "the image has no such program in its PATH; correct the command, or add the program to the image")
  );
}

function explainedImageOf(...[find, call, who]: Parameters<typeof imageOf>): Image {
  let last = call.path;
  const findAndNote = (path: string): Entry => {
    last = path;
    return find(path);
  };
  try {
    return imageOf(findAndNote, call, who);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const what = last === call.path ? "this file" : `its interpreter ${last}`;
    const remedy = last === call.path ? "correct the command" : "build the program for this image";
    const reasons = {
      [E.NOENT]: `the image lacks ${what}; add it, or ${remedy}`,
      [E.ACCES]: `user ${who.user.real} may not run ${what}; check that it is a program, and allow that with chmod`,
      [E.NOEXEC]: `${what} is no program for Linux on ${processor.names.text}; build it for linux/${processor.names.image}, or begin a script with #!`,
    };
    return refuse(
      call.path,
      reasons[error.result] ?? resultText(error.result),
      error.result === E.NOENT ? exitCodes.notFound : exitCodes.cannotRun,
    );
  }
}
