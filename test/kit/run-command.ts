/*
 * Runs a command of the simulator or of the reports in the test's own process.
 */
import * as results from "../../reports/cli/index.ts";
import * as simulator from "../../sim/cli/index.ts";

type Command = (argv: readonly string[]) => Promise<number>;

/** @param words the name of the command, then its arguments @returns the exit code */
export const run = (words: readonly string[]): Promise<number> => runAmong({ ...simulator, ...results }, words);

export function runAmong(
  { loadWorker: _, maskTerminal: __, ...commands }: typeof simulator,
  [name = "", ...argv]: readonly string[],
): Promise<number> {
  const command = new Map<string, Command>(Object.entries(commands)).get(name);
  if (command === undefined) throw new Error(`no command is named "${name}"`);
  return command(argv);
}
