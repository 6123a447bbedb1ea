/*
 * The runtimes whose reports Faultline reads, both for the end of a process and for an error that it survives.
 */
import { c, cpp, glibc } from "./c.ts";
import { go } from "./go.ts";
import { java } from "./java.ts";
import { javaScript } from "./javascript.ts";
import { python } from "./python.ts";
import type { Runtime } from "./runtime.ts";
import { rust } from "./rust.ts";
import { sanitizers } from "./sanitizers.ts";

/** The first row that knows a report reads it. Go is last, because a panic can be logged with any words. */
export const runtimes: readonly Runtime[] = [sanitizers, c, cpp, glibc, rust, python, java, javaScript, go];
