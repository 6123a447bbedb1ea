/*
 * Runs a command on the drill's file system again and again, and stops it one file step later each time: by SIGKILL, or
 * by a disk that is full from that step on. A file step is a call that creates, writes, syncs, renames or removes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { expect, onTestFinished } from "vitest";
import { ServedDisks } from "../../../../chaos/drill/disk/served-disks.ts";
import { builtProgram } from "../../../kit/build.ts";

export const fileFaults = ["a kill", "a full disk"] as const;
export type FileFault = (typeof fileFaults)[number];

export interface Outcome {
  /** Undefined: no fault occurred, because the command had fewer steps. */
  readonly fault: FileFault | undefined;
  /** Null: a signal ended the command. */
  readonly code: number | null;
  readonly errors: string;
}

export interface WritingCommand {
  /** Puts the inputs into the empty directory, which is also the working directory. Returns the arguments. */
  prepare(directory: string): readonly string[];
  /** For a server: it is killed when it prints this. */
  readonly endsAt?: RegExp;
  /** The disk works again when this is called. */
  check(directory: string, outcome: Outcome): void | Promise<void>;
}

/** `etcdctl backup` belongs to API v2. All other commands ignore the variable. */
export const env = { ETCDCTL_API: "2" };

const disk = "disk";
const needSpace = ["create", "write", "resize", "rename", "sync"] as const;

/** A segment of the log takes hundreds of writes that are all alike, so later writes are sampled ever more thinly. */
const series = [
  { calls: ["create", "resize", "rename", "sync", "directorySync", "remove"], gapAfter: () => 1 },
  { calls: ["write"], gapAfter: (step: number) => Math.max(1, step >> 2) },
] as const;

type Step = { readonly calls: (typeof series)[number]["calls"]; readonly count: number };

/** Returns a directory, and a function that fills its disk: files can then be created, but not written. */
export async function smallDisk(): Promise<{ readonly directory: string; readonly fill: () => Promise<unknown> }> {
  const disks = await ServedDisks.open([disk], "posix");
  onTestFinished(() => disks.close());
  const directory = await disks.create(disk);
  mkdirSync(directory);
  await disks.beforeStart(disk);
  return {
    directory,
    fill: () => disks.addRule(disk, { calls: ["write"], file: "any", error: "ENOSPC", once: false }),
  };
}

/** @param stride 1: every step; 5: every fifth */
export async function atFileSteps(fault: FileFault, command: WritingCommand, stride: number): Promise<void> {
  const disks = await ServedDisks.open([disk], "posix");
  onTestFinished(() => disks.close());
  const directory = await disks.create(disk);
  for (const { calls, gapAfter } of series) {
    for (let count = 1; ; count += stride * gapAfter(count)) {
      mkdirSync(directory);
      const outcome = await runUntil({ calls, count }, { disks, directory, fault, command });
      try {
        expect(outcome.errors).not.toMatch(/internal error|\n +at /);
        await command.check(directory, outcome);
      } catch (cause) {
        throw new Error(`after ${fault} at call ${count} of ${calls}: ${JSON.stringify(outcome)}`, { cause });
      }
      rmSync(directory, { recursive: true });
      if (outcome.fault !== undefined) continue;
      expect(count, "the command has such a step").toBeGreaterThan(1);
      break;
    }
  }
}

async function runUntil(
  step: Step,
  setup: { disks: ServedDisks; directory: string; fault: FileFault; command: WritingCommand },
): Promise<Outcome> {
  const { disks, directory, fault, command } = setup;
  const args = command.prepare(directory);
  let made: Promise<void> | undefined;
  const kill = (): Promise<void> => {
    child.kill("SIGKILL");
    return disks.afterKill(disk);
  };
  const fill = async (): Promise<void> => {
    await disks.addRule(disk, { calls: needSpace, file: "any", error: "ENOSPC", once: false });
    await release();
  };
  await disks.beforeStart(disk);
  const release = await disks.setTrap({ ...step, file: "any", when: "before" }, () => {
    made = fault === "a kill" ? kill() : fill();
  });
  const child = spawn(process.execPath, [builtProgram, ...args], {
    cwd: directory,
    stdio: ["ignore", "ignore", "pipe"],
    env,
  });
  let errors = "";
  child.stderr.on("data", (text: Buffer) => {
    errors += text.toString();
    if (command.endsAt?.test(errors) === true) child.kill("SIGKILL");
  });
  const [code] = await once(child, "close");
  await made;
  await release();
  await disks.afterKill(disk);
  await disks.repair(disk);
  return { fault: made === undefined ? undefined : fault, code, errors };
}
