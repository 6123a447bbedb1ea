/*
 * Runs a command of the simulator or of the reports in the test's own process.
 */
import * as results from "../../reports/commands.ts";
import * as simulator from "../../sim/commands/index.ts";

type Commands = { readonly [name: string]: (argv: readonly string[]) => Promise<number> };

/** @param words the name of the command, then its arguments @returns the exit code */
export const run = (words: readonly string[]): Promise<number> => runAmong({ ...simulator, ...results }, words);

export function runAmong(commands: Commands, [name = "", ...argv]: readonly string[]): Promise<number> {
  const command = commands[name];
  if (command === undefined) throw new Error(`no command is named "${name}"`);
  return command(argv);
}
