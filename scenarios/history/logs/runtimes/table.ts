/*
 * The runtimes whose reports Faultline reads, both for the end of a process and for an error that it survives.
 */
import { c, cpp, glibc } from "./c.ts";
import { go } from "./go.ts";
import { java, jvm } from "./java.ts";
import { javaScript } from "./javascript.ts";
import { python } from "./python.ts";
import type { Runtime } from "./runtime.ts";
import { rust } from "./rust.ts";
import { sanitizers } from "./sanitizers.ts";

/** The first row that knows a report reads it. Go is last, because a panic can be logged with any words. */
export const runtimes: readonly Runtime[] = [sanitizers, c, cpp, glibc, rust, python, java, jvm, javaScript, go];

/** Rust and UBSan print the function of a failure only on request. A node gets these variables unless it has its own. */
export const stackVariables = { RUST_BACKTRACE: "1", RUST_LIB_BACKTRACE: "0", UBSAN_OPTIONS: "print_stacktrace=1" };

/** Adds the request for a stack to a variable `UBSAN_OPTIONS=…`, or to a word of a command that sets it. */
export const withStackOption = (text: string): string =>
  text.includes("print_stacktrace=")
    ? text
    : text.replace(/(?<=^|\s)UBSAN_OPTIONS=/g, `$&${stackVariables.UBSAN_OPTIONS}:`);
