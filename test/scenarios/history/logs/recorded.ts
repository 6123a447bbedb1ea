/*
 * What small programs have printed with GCC 12, Rust 1.95, Go 1.26, OpenJDK 17, Python 3.11 and Node 20.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";

const [, ...parts] = readFileSync(join(import.meta.dirname, "recorded.txt"), "utf8").split(/^==> /m);

/** The lines of each program, by its name. */
export const recorded = new Map(
  parts.map((part) => [part.replace(/ <==.*/s, ""), part.trimEnd().split("\n").slice(1)]),
);

/** Fails for an unknown name. */
export const recordedLog = (name: string): string[] => recorded.get(name) ?? expect.unreachable(name);
