/*
 * The commands of a store file with `inProcess`, and the scripts that they name.
 */

import type { Untested } from "../findings/untested.ts";
import { splitCommand } from "./command.ts";

/** Ends the reason of a run whose node never waits. A report adds the command, because only it knows the run's directory. */
export const loopRemedy = "to find the loop, replay the run with --debug, and pause it in the debugger";

/** A module with all its imports, for the simulator. It is plain data. */
export interface NodeScript {
  /** The real path of the module, and that of the folder whose files it may read. */
  readonly path: string;
  readonly project: string;
  /** False for CommonJS. */
  readonly isModule: boolean;
  /** The body of a function that returns a promise for the end of the top level. */
  readonly code: string;
  /** Its sources are relative to the folder of the module. */
  readonly sourceMap: string;
  /** Of the module and its packages, wherever they are installed. */
  readonly hash: string;
}

/** The global that stands for `import` in a text for `eval` or `Function`. Its equal length keeps the source map right. */
export const importName = "$load$";

/** A command such as `env DEBUG=1 node server.ts 7001`. */
export interface ScriptCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
}

/** @param commands what `start` has returned for one node */
export function scriptCommandOf(
  commands: readonly (readonly string[])[],
): ScriptCommand | { readonly problem: string } {
  const { words, variables } = splitCommand(commands[0] ?? []);
  const [program = "", file = "", ...args] = words;
  const problemOf = (problem: string) => ({ problem: `start: with inProcess, ${problem}, or remove inProcess` });
  if (commands.length > 1) return problemOf("a node has one process; return one command");
  if (!/(?:^|[\\/])node(?:js|\.exe)?$/.test(program) || file === "")
    return problemOf(`"${words.slice(0, 2).join(" ")}" cannot run; return ["node", "server.ts", …]`);
  if (file.startsWith("-"))
    return problemOf(`node takes no option such as ${file}, and TypeScript needs none; put the file first`);
  return { file, args, variables };
}

/** Returns the command with the compiled module in place of its script. */
export const withScript = (command: readonly string[], { args }: ScriptCommand, file: string): readonly string[] =>
  command.toSpliced(command.length - args.length - 1, 1, "--enable-source-maps", file);

/** The fault that the plans of nodes in the simulator's process omit. */
export const withoutStalls: Untested = {
  kind: "fault",
  name: "stall",
  reason: "with inProcess, a node has one thread, and no callback can be suspended; --guest native has this fault",
  isLasting: true,
};

/** The last line of a script with that source map. Tools would take the whole word for the link of this very file. */
export const sourceMapLink = (base64: string): string =>
  ["//# source", "MappingURL=data:application/json;base64,", base64].join("");
