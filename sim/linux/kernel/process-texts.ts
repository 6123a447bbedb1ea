/*
 * Reads the arguments and the environment of a process from its memory, where it may have written a title over them.
 * Source: proc_pid_cmdline(5) and proc_pid_environ(5).
 */
import { noBytes, pageBytes } from "../bytes.ts";
import { unlessRefusal } from "../ptrace/errors.ts";
import { textPlacesOf } from "./loader.ts";
import type { Process } from "./process.ts";

/** The contents of these two files. They are empty for a process that has exited, or has unmapped its stack. */
export function textsOf({ image, liveThreads }: Process): {
  readonly cmdline: Buffer;
  readonly environ: Buffer;
} {
  const { wordsAt, variablesAt, end } = textPlacesOf(image);
  const both = unlessRefusal(() => liveThreads[0]?.tracee.read(wordsAt, end - wordsAt)) ?? noBytes;
  const words = both.subarray(0, variablesAt - wordsAt);
  // A title that has replaced the last zero of the arguments goes on in the environment.
  const cmdline = words.at(-1) ? both.subarray(0, Math.min(pageBytes, both.indexOf(0) + 1 || pageBytes)) : words;
  return { cmdline, environ: both.subarray(words.length) };
}
