/*
 * Shared by all commands that read their options with commander: start, option parsers, progress. Results go to
 * standard output, everything else to standard error.
 */

import { Command, InvalidArgumentError } from "commander";
import { valuesInWords } from "../../scenarios/secrets/command-values.ts";
import { exitCodeOf } from "./exit-code.ts";
import { asksFullHelp } from "./help.ts";
import { durationText } from "./html.ts";
import { printLines } from "./print.ts";
import { beginSecrets, hideSecretsAmong, maskedValues, targetWithoutSecrets } from "./secrets.ts";
import { eraseLine } from "./terminal.ts";

/** A command that throws after its help or an error, instead of ending the process. */
export function newCommand(name: string): Command {
  return new Command(name).exitOverride().showHelpAfterError("(--help shows the options)").allowExcessArguments(false);
}

/**
 * Runs one command.
 *
 * @param act receives each argument that the command declares, and then its flags
 * @returns the exit code of the process
 */
export async function runVerb(
  program: Command,
  argv: readonly string[],
  act: (...args: never[]) => number | Promise<number>,
): Promise<number> {
  try {
    beginSecrets();
    hideSecretsAmong(valuesInWords(argv));
    if (asksFullHelp(argv)) program.help();
    program.parse([...argv], { from: "user" });
    // With `--search-s 0`, a template can turn its search off. Each command sees that as an absent flag.
    const { searchS, target, ...others } = program.opts();
    return await Reflect.apply(act, undefined, [
      ...program.processedArgs,
      {
        ...others,
        ...(searchS > 0 && { searchS }),
        ...(target !== undefined && { target: targetWithoutSecrets(target) }),
      },
    ]);
  } catch (error) {
    return exitCodeOf(error);
  }
}

/** Parses an option whose value is an integer in this range. */
export const wholeNumber =
  (range: { readonly min: number; readonly max: number }) =>
  (text: string): number => {
    const value = Number(text);
    if (!/^-?\d+$/.test(text.trim()) || !Number.isSafeInteger(value) || value < range.min || value > range.max) {
      throw new InvalidArgumentError(`give a whole number from ${range.min} to ${range.max}`);
    }
    return value;
  };

/** Parses an option that may be given several times. */
export const repeated = (text: string, earlier: readonly string[] = []): readonly string[] => [...earlier, text];

/** A time for a progress line, in which fractions of a second would only flicker. */
export const roughTimeText = (ms: number): string =>
  ms < 59_500 ? `${Math.round(ms / 1_000)} s` : durationText(Math.max(ms, 60_000));

/** Prints a line to standard error, in place of the progress that a terminal may show. */
export function printOverProgress(line: string): void {
  if (process.stderr.isTTY) eraseLine(process.stderr);
  process.stderr.write(`${line}\n`);
}

/** Some CI systems end a job that prints nothing for ten minutes. */
const lineEveryMs = 30_000;

/**
 * Progress on standard error: on a terminal one line that is drawn again and again, elsewhere a new line every 30 s.
 */
export class Progress {
  readonly #isTerminal = process.stderr.isTTY === true;
  #printedMs = performance.now();
  #shown = false;
  #text = "";
  #timer: NodeJS.Timeout | undefined;

  /** Draws at most ten times a second, unless forced. */
  show(text: string, force = false): void {
    this.#text = text;
    if (!this.#isTerminal) {
      // Timers do not fire during long computations.
      if (performance.now() >= this.#printedMs + lineEveryMs) this.#printNow();
      this.#printLater();
      return;
    }
    const nowMs = performance.now();
    if (!force && nowMs - this.#printedMs < 100) return;
    this.#printedMs = nowMs;
    this.#shown = true;
    eraseLine(process.stderr);
    process.stderr.write(maskedValues(text).slice(0, Math.max(20, (process.stderr.columns ?? 80) - 1)));
  }

  /** Removes the line. Call it before printing anything else, and at the end. */
  clear(): void {
    if (this.#shown) eraseLine(process.stderr);
    this.#shown = false;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Prints lines to standard error in place of the progress. */
  print(lines: readonly string[]): void {
    this.clear();
    printLines(process.stderr, lines);
  }

  #printNow(): void {
    this.print([this.#text]);
    this.#printedMs = performance.now();
  }

  /** Repeats an unchanged text too: one long step must not look like the end. */
  #printLater(): void {
    this.#timer ??= setTimeout(
      () => {
        this.#printNow();
        this.#printLater();
      },
      Math.max(0, this.#printedMs + lineEveryMs - performance.now()),
    ).unref();
  }
}
