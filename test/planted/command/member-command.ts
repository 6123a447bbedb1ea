/*
 * Runs a command of Faultline whose members have a planted bug.
 */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { cleaningUp } from "./clean-ups.ts";
import { checkout } from "./planted-bugs.ts";

/** The result of the search for one bug of the member. */
export interface SearchedBug {
  readonly bug: string;
  readonly found: boolean;
  /** Time until the end of the failed run, or of the search. */
  readonly seconds: number;
  readonly runs: number;
  /** Runs without a verdict, for example on a busy machine. */
  readonly undecided: number;
  /** The first finding, with its scenario and run directory; null if there is none. */
  readonly cause: string | null;
  readonly scenario: string | null;
  readonly run: string | null;
}

/** The flags of `faultline bugs` that describe one such search. */
export interface MemberSearch {
  readonly budgetS: number;
  readonly searchRuns?: number;
  readonly seed: number;
  /** They run in turn. Absent: the search chooses. */
  readonly topics?: readonly string[];
}

/** The arguments of `faultline sim` and `faultline drill` for that search. */
export const argumentsOf = ({ budgetS, searchRuns, seed, topics = [] }: MemberSearch): readonly string[] => [
  ...topics,
  searchRuns === undefined ? `--search-s=${budgetS}` : `--search-runs=${searchRuns}`,
  `--seed=${seed}`,
];

type Command = ChildProcessByStdio<null, Readable, Readable>;

/** @param member absent: the member without a bug */
export const startCommand = (words: readonly string[], member?: string): Command =>
  spawn(process.execPath, [join(checkout, "dist", "faultline.js"), ...words], {
    env: { ...process.env, FAULTLINE_MEMBER: member },
    stdio: ["ignore", "pipe", "pipe"],
  });

/** Returns its standard output, and the last line of its standard error. */
export async function endOf(command: Command): Promise<{ readonly output: string; readonly lastLine: string }> {
  const [ended, output] = [once(command, "close"), text(command.stdout)];
  // A signal to this process alone would leave the command running until the end of its budget.
  const end = (): void => void command.kill("SIGTERM");
  return cleaningUp(end, async () => {
    let lastLine = "";
    for await (const line of createInterface({ input: command.stderr })) lastLine = line;
    await ended;
    return { output: await output, lastLine };
  });
}
