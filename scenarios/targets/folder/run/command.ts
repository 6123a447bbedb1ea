/*
 * Runs one command within its limits.
 */

import { boundMark } from "../../../history/logs/identity.ts";
import { plainLineOf } from "../../../history/logs/lines.ts";
import { type ExitStatus, isSuccess } from "../../../run/exit.ts";
import { sleep, type Work, waitFor } from "../../../run/work.ts";
import type { Conduct, FolderWorld, RunningCommand } from "./port.ts";

/** The most that a caller gets of a whole output. */
const charactersMax = 16_000_000;
const tailCharacters = 100_000;
const tailPieces = 1_000;

/** "killed": a fault has hit its machine. */
export type Ending =
  | { readonly type: "passed" | "killed" | "hangs" }
  | { readonly type: "failed"; readonly status: ExitStatus; readonly isReported: boolean };

/** One write of a command to its output. */
export interface Printed {
  readonly atMs: number;
  readonly text: string;
}

/** A command that has ended. */
export interface EndedCommand {
  readonly name: string;
  readonly ending: Ending;
  readonly startedMs: number;
  readonly atMs: number;
  readonly conduct?: Conduct | undefined;
  /** The end of its output. */
  readonly lines: readonly string[];
  /** Returns the lines of those of its last writes that the function chooses. */
  readonly linesAmong?: (choose: (pieces: readonly Printed[]) => readonly Printed[]) => readonly string[];
}

/**
 * Kills what a command leaves behind unless it passes, because those processes could hold locks that a check needs.
 * @param sparesBackground leaves them alive after a failure too, for a caller that waits for them
 * @param keepsAll returns more than the end of a long output, for a caller that judges each failed test
 */
export function* runCommand(
  name: string,
  limitMs: number,
  world: Pick<FolderWorld, "nowMs" | "later" | "start" | "mask">,
  { sparesBackground = false, keepsAll = false } = {},
): Work<EndedCommand> {
  const keptCharacters = keepsAll ? charactersMax : tailCharacters;
  const output = { text: "" };
  const pieces: Printed[] = [];
  const startedMs = world.nowMs();
  let command: RunningCommand | undefined;
  const ending = yield* waitFor<Ending>((done) => {
    world.later(limitMs, () => done({ type: "hangs" }));
    command = world.start(name, {
      onOutput(text) {
        output.text =
          (output.text.length > 2 * keptCharacters ? output.text.slice(-keptCharacters) : output.text) + text;
        if (pieces.push({ atMs: world.nowMs(), text }) > 2 * tailPieces) pieces.splice(0, tailPieces);
      },
      onEnd(status, isReported = false) {
        if (status.type === "signal" && status.sender === "faultline") done({ type: "killed" });
        else done(isSuccess(status) ? { type: "passed" } : { type: "failed", status, isReported });
      },
    });
  });
  // A simulated process is still inside its system call.
  yield* sleep(world.later, 0);
  const isSpared = ending.type === "passed" || (ending.type === "failed" && sparesBackground);
  if (!isSpared) command?.kill();
  const linesOf = (text: string): string[] =>
    (text.length > keptCharacters ? text.slice(-keptCharacters).replace(/^ *(?=\S)/, boundMark) : text)
      .split(/\r?\n/)
      .map(plainLineOf)
      .map((line) => world.mask?.(line) ?? line);
  return {
    ...{ name, ending, startedMs, atMs: world.nowMs(), conduct: command?.conduct?.(), lines: linesOf(output.text) },
    linesAmong: (choose) =>
      linesOf(
        choose(pieces)
          .map(({ text }) => text)
          .join(""),
      ),
  };
}
