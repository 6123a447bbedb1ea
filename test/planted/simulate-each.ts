/*
 * Runs several commands of `faultline sim` in one process, so that V8 compiles the simulator only once.
 */
import { run as faultline } from "../../sim/cli.ts";

/** @returns the highest exit code */
export async function run(commands: readonly string[]): Promise<number> {
  const codes = [];
  for (const command of commands) codes.push(await faultline(`sim ${command} --jobs 1 --json`.split(" ")));
  return Math.max(...codes);
}
