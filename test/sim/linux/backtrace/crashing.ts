/*
 * Compiles the programs of this folder, and takes their stacks when they crash.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { StackFrame } from "../../../../scenarios/run/exit.ts";
import { machineWithData, runAlone } from "../../../../sim/linux/alone.ts";
import { NativeGuest, type Start } from "../../../../sim/linux/guest.ts";
import type { GuestExit } from "../../../../sim/machine/process.ts";

/** Returns a new folder, which the end of the test removes. */
export function buildFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-stack-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs a compiler on sources of this folder, and returns the path of its output. */
export function compiled(compiler: string, words: string, path = join(buildFolder(), "server")): string {
  execFileSync(compiler, [...words.split(" "), "-o", path], { cwd: import.meta.dirname });
  return path;
}

/** The end of the first process that crashes. */
export function crashOf(
  words: readonly string[],
  machine = machineWithData(),
): GuestExit & { readonly stack: readonly StackFrame[] } {
  const exits: GuestExit[] = [];
  const note = (exit: GuestExit): void => void exits.push(exit);
  const launch = (start: Start) =>
    new NativeGuest({ ...start, commands: [{ words }], onExit: note, onProcessExit: note });
  const outcome = runAlone(machine, launch, 10_000);
  const crash = exits.find(({ stack }) => stack !== undefined);
  if (crash?.stack === undefined) throw new Error(`${words.join(" ")} did not crash: ${JSON.stringify(outcome)}`);
  return { ...crash, stack: crash.stack };
}

/** The frames of the program's own code at its crash. */
export const ownFrames = (...words: readonly string[]) => crashOf(words).stack.filter(({ isOwn }) => isOwn);

/** The functions of those frames. */
export const ownFunctions = (...words: readonly string[]) => ownFrames(...words).map((frame) => frame.function);
