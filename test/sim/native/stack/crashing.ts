/*
 * Compiles the programs of this folder, and takes their stacks when they crash.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { machineWithData, runAlone } from "../../../../sim/guest/native/alone.ts";
import { NativeGuest, type Start } from "../../../../sim/guest/native/guest.ts";
import { type StackFrame, stackOf } from "../../../../sim/guest/native/stack/stack.ts";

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

/** The stack of the newest thread of the first process that a signal ends. */
export function stackAtCrash(words: readonly string[], machine = machineWithData()): readonly StackFrame[] {
  let stack: readonly StackFrame[] | undefined;
  const launch = (start: Start): NativeGuest => {
    const guest = new NativeGuest({ ...start, commands: [{ words }] });
    const end = guest.kernel.end.bind(guest.kernel);
    guest.kernel.end = (process, status, ...rest) => {
      const thread = process.liveThreads.at(-1);
      if (status & 0x7f && thread !== undefined) stack ??= stackOf(thread, process);
      end(process, status, ...rest);
    };
    return guest;
  };
  const outcome = runAlone(machine, launch, 10_000);
  if (stack === undefined) throw new Error(`${words.join(" ")} did not crash: ${JSON.stringify(outcome)}`);
  return stack;
}

/** The frames of the program's own code at its crash. */
export const ownFrames = (...words: readonly string[]) => stackAtCrash(words).filter(({ isOwn }) => isOwn);

/** The functions of those frames. */
export const ownFunctions = (...words: readonly string[]) => ownFrames(...words).map((frame) => frame.function);
