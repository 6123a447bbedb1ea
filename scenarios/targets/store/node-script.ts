/*
 * The commands of a store file with `inProcess`, and the scripts that they name.
 */

import type { Untested } from "../../verdict/untested.ts";
import { splitCommand } from "./command.ts";

/** Ends the reason of a run whose node never waits. A report adds the command, because only it knows the run's directory. */
export const loopRemedy = "to find the loop, replay the run with --debug, and pause it in the debugger";

/** Ends each message about a need that the baseline run has not shown. */
export const nativeRemedy =
  'to run the nodes as native guests, give --guest native to faultline sim, or guest: "native" to runScenario';

/** A module with all its imports, for the simulator. It is plain data. */
export interface NodeScript {
  /** The real path of the module, and that of the folder whose files it may read. */
  readonly path: string;
  readonly project: string;
  /** False for CommonJS. */
  readonly isModule: boolean;
  /** Its tsconfig.json asks for CommonJS, but its files can only run as ES modules. */
  readonly keepsModules?: boolean;
  /** By their real paths: the module, and each file that it names in plain text. */
  readonly modules: Readonly<Record<string, NodeModule>>;
  /** What the project's own compiler has made of its other files, each with a source map. */
  readonly emitted?: Readonly<Record<string, string>>;
  /** Of the module and its packages, wherever they are installed. */
  readonly hash: string;
}

/** One compiled file. */
export interface NodeModule {
  readonly format: "commonjs" | "module" | "json";
  /** The body of a function, or JSON. */
  readonly code: string;
  /** Its sources are absolute, or relative to the folder of the file. */
  readonly sourceMap?: string;
  /** Node would run its imports, and no build turns them into `require`. */
  readonly isOfNode?: true;
  /** Its build lets it import JSON without an attribute. */
  readonly isLenient?: boolean;
  /** It has an `await` at its top level. */
  readonly awaits?: true;
  /** Its statements that import, in their order. `names` must exist there. */
  readonly imports?: readonly {
    readonly specifier: string;
    readonly names?: readonly string[];
    readonly isReexported?: boolean;
    readonly attributes?: Readonly<Record<string, string>>;
  }[];
  /** Its calls of `require` and `import` with a plain name, such as "require ./file.js". */
  readonly requests?: readonly string[];
  /** Its tsconfig.json asks for CommonJS, but it has `import.meta`, or awaits at its top level. */
  readonly isInconvertible?: true;
  /** The real paths to which such requests lead. */
  readonly targets?: Readonly<Record<string, string>>;
}

/** Ends each message about a project that Faultline cannot compile as its build would. */
export const builtFilesRemedy = "build the project, and let start name the built file, such as dist/main.js";

/** The message for a file with decorators that the project's own compiler has not compiled. */
export const withoutMetadata = (path: string, tsconfig: string): string =>
  `${path} needs the metadata of its decorators, which only the project's own tsc can write; install typescript, and let ${tsconfig} include the file; or ${builtFilesRemedy}`;

/** The function that stands for `import` in a call. It is also a global, for `eval` and `Function`.
 * Its equal length keeps the source map right. */
export const importName = "$load$";

/** The options for TypeScript without a tsconfig.json. As under Node, only `import type` does not run its module. */
export const withoutTsconfig = { importsNotUsedAsValues: "preserve" } as const;

/** Packages hide an import from compilers with `new Function("name", "return import(name)")`, or with `eval`. */
export const importInText = /(\b(?:Function|eval\)?)\(\s*(?:["'`][\w$, ]*["'`],\s*)*["'`][^"'`\n]*?)\bimport(?=\()/g;

/** A command such as `env DEBUG=1 node server.ts 7001`. */
export interface ScriptCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
}

/**
 * Returns the command for the simulator's process, or else why the node needs a real one, as a phrase without a subject.
 *
 * @param commands what `start` has returned for one node
 */
export function scriptCommandOf(commands: readonly (readonly string[])[]): ScriptCommand | { readonly need: string } {
  const { words, variables } = splitCommand(commands[0] ?? []);
  const [program = "", file, ...args] = words;
  if (commands.length > 1) return { need: `has ${commands.length} commands` };
  if (!isNode(program)) return { need: `runs the program ${program}` };
  if (file === undefined) return { need: "runs node without a module" };
  return file.startsWith("-") ? { need: `gives node the option ${file}` } : { file, args, variables };
}

const isNode = (program: string): boolean => /(?:^|[\\/])node(?:js|\.exe)?$/.test(program);

/** The module that the command gives to Node. Undefined if it runs another program, or no file. */
export function moduleOf(command: readonly string[]): string | undefined {
  const position = positionOfModule(command);
  return position === undefined ? undefined : command[position];
}

/** Returns the command with the compiled form of its module. @param paths of those forms, by the names of the modules */
export function withCompiledModule(
  command: readonly string[],
  paths: Readonly<Record<string, string>>,
): readonly string[] {
  const position = positionOfModule(command);
  const path = position === undefined ? undefined : paths[command[position] ?? ""];
  return position === undefined || path === undefined
    ? command
    : command.toSpliced(position, 1, "--enable-source-maps", path);
}

const preloadOptions = ["-r", "--require", "--import", "--loader", "--experimental-loader"];
const optionWithoutModule = /^(?:-e|-p|-pe|--eval|--print|--run)(?:=|$)/;

/** Each release of Node adds options that take a value. So after an option, only its ending identifies the module. */
function positionOfModule(command: readonly string[]): number | undefined {
  const { words } = splitCommand(command);
  if (!isNode(words[0] ?? "")) return undefined;
  for (const [at, word] of words.entries()) {
    if (optionWithoutModule.test(word)) return undefined;
    if (at === 0 || word.startsWith("-") || preloadOptions.includes(words[at - 1] ?? "")) continue;
    if (at === 1 || /\.[cm]?[jt]sx?$/.test(word)) return command.length - words.length + at;
  }
  return undefined;
}

/** The fault that the plans of nodes in the simulator's process omit. */
export const withoutStalls: Untested = {
  kind: "fault",
  name: "stall",
  reason: "with inProcess, a node has one thread, and no callback can be suspended; --guest native has this fault",
  isLasting: true,
};

/** The fault that those nodes lose as native guests. */
export const withoutLateFileCalls: Untested = {
  kind: "fault",
  name: "lateFileCalls",
  reason: "the nodes run as native guests, and only nodes in the simulator's process have this fault",
  isLasting: true,
};

/** The last line of a script with that source map. Tools would take the whole word for the link of this very file. */
export const sourceMapLink = (base64: string): string =>
  ["//# source", "MappingURL=data:application/json;base64,", base64].join("");
