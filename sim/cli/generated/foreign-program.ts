/*
 * Explains a program for another processor or system. The simulator refuses it as Linux does, so only its caller reports that.
 */
import { processor } from "../../linux/processor/current.ts";

/** What shells and runtimes print for ENOEXEC, and the remedy. */
export const foreignProgram: readonly [RegExp, string] = [
  /exec format error|cannot execute binary file|ENOEXEC/i,
  `That file is no program for Linux on ${processor.names.text}. Build or install it again for linux/${processor.names.image}, or begin a script with #!`,
];
