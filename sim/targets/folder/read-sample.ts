/*
 * Chooses the reads that get a point. A program reads far more often than it writes, and a failed read needs a whole run.
 */

import { basename } from "node:path";
import type { Image } from "../../linux/kernel/loader.ts";

const interpreters = /^(?:(?:a|ba|da|k|z)?sh|lua|node|perl|php|python|ruby)[\d.]*$/;

/** An interpreter may take a failed read of its script for the end, and exit with 0. No script can prevent that. */
export function isScriptOf({ path, words: [program = "", ...words] }: Image, file: string): boolean {
  // Only a shell's options cannot contain the program. In `perl -pes/a/b/ list`, the operand is data.
  const operand = program.endsWith("sh")
    ? words.find((word) => !word.startsWith("-") && word !== "pipefail")
    : words[0];
  return basename(file) === basename((interpreters.test(basename(program)) && operand) || path);
}

/** Whether the sample has the nth item: it has all at first, and then this many in each doubling. */
const isSampled = (count: number, perDoubling: number): boolean =>
  count % Math.max(1, 2 ** (31 - Math.clz32(count)) / perDoubling) === 0;

const perDoubling = { ofFile: 2, ofCommand: 16 };

/** One for each machine. */
export class ReadSample {
  readonly #counts = new WeakMap<object, number>();

  /** Counts a read. Each command has its own counts, so the points of a check do not depend on the drivers. */
  takes({ openFile, command }: { readonly openFile: object; readonly command: object }): boolean {
    return (
      isSampled(this.#count(openFile), perDoubling.ofFile) && isSampled(this.#count(command), perDoubling.ofCommand)
    );
  }

  #count(key: object): number {
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count;
  }
}
