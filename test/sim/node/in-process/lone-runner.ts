/*
 * Runs scripts on simulated machines without a world, and prints their outcomes as JSON. It is a process of its own,
 * because the sandbox needs a whole thread, and so that each release of Node can run it.
 */

import { startWatchdog } from "../../../../reports/host/cpu-limit/cpu-limit.ts";
import { machineWithData } from "../../../../sim/linux/alone.ts";
import type { GuestProcess } from "../../../../sim/machine/process.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { advance } from "../../../../sim/machine/watchdog.ts";
import { ClientSandbox } from "../../../../sim/node/client/client-sandbox.ts";
import { nodeScriptOf } from "../../../../sim/targets/store/node-modules.ts";

/** One script, whose incarnations follow each other on one machine. Each gets its number as its argument. */
export interface LoneTask {
  readonly file: string;
  /** Default: 1. */
  readonly starts?: number;
  /** The first incarnation is killed inside the call that would have this effect, counted from 1. */
  readonly killAtEffect?: number;
  /** The machine loses its power, and all unsynced data, after each incarnation. */
  readonly losesPower?: boolean;
  /** True: its machine stays in memory. False: the result says whether the machine is freed after the last task. */
  readonly isKept?: boolean;
}

/** What all incarnations of a task have done. */
export interface LoneResult {
  readonly lines: string[];
  code?: number;
  obstacle?: string;
  digest?: string;
  isFreed?: boolean;
}

const kept: object[] = [];
const watched = new Map<LoneResult, WeakRef<object>>();

async function run({ file, starts = 1, killAtEffect, losesPower, isKept }: LoneTask): Promise<LoneResult> {
  const script = await nodeScriptOf(file);
  const machine = machineWithData();
  machine.disk.tree.syncAll();
  const result: LoneResult = { lines: [] };
  const ofClient = (what: unknown): void => void result.lines.push(`the client got: ${what}`);
  const sandbox = new ClientSandbox(
    { seed: 1, inProcess: true },
    { onUncaught: ofClient, onUnsupported: ofClient, onLine: ofClient },
  );
  sandbox.connect({ network: machine.network, ip: 0, hosts: new Map() });
  let effects = 0;
  for (let start = 1; start <= starts && result.obstacle === undefined; start++) {
    const guest: GuestProcess = sandbox.scripts.start(
      { script, args: [String(start)], variables: new Map() },
      {
        machine,
        random: new SimRandom(start),
        onLine: (line) => result.lines.push(line),
        onEffect: () => ++effects === killAtEffect && guest.kill(false),
        onExit: ({ code }) => Object.assign(result, { code }),
        giveUp: (obstacle) => Object.assign(result, { obstacle }),
      },
    );
    const isOver = (): boolean => sandbox.scripts.running === undefined && machine.timeline.nextUs > start * 100e6;
    await sandbox.run(machine.timeline, isOver, (step) => advance({ step, interrupted: () => undefined }));
    guest.kill(false);
    if (losesPower) machine.disk.tree.losePower(new SimRandom(1), "all");
  }
  await sandbox.close();
  if (isKept) kept.push(machine);
  else if (isKept === false) watched.set(result, new WeakRef(machine));
  return Object.assign(result, { digest: machine.timeline.digest });
}

startWatchdog();
const results: LoneResult[] = [];
for (const task of JSON.parse(process.argv.at(-1) ?? "[]")) results.push(await run(task));
// A native object releases its callbacks only when it is collected itself.
for (let round = 0; round < 3; round++) {
  await new Promise(setImmediate);
  globalThis.gc?.();
}
for (const [result, machine] of watched) result.isFreed = machine.deref() === undefined;
process.stdout.write(JSON.stringify(results));
