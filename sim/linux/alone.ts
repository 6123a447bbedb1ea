/*
 * Runs a guest on a machine without a world around it.
 */

import type { Plan } from "../../scenarios/plan/plan.ts";
import { loneMachine } from "../go/wasm/program.ts";
import type { Machine } from "../machine/machine.ts";
import type { GuestProcess } from "../machine/process.ts";
import { SimRandom } from "../machine/random.ts";
import { Stalls } from "../machine/stalls.ts";
import type { FileSystem } from "./files/file-system.ts";
import { NativeGuest, type Start } from "./guest.ts";
import { homePath } from "./kernel/system-files.ts";

/** How a run ended. With neither a code nor an obstacle, its programs still ran or waited. */
export interface LoneOutcome {
  readonly exitCode: number | undefined;
  readonly obstacle: string | undefined;
  readonly lines: readonly string[];
  /** As in `GuestProcess`. */
  readonly refusals: readonly string[];
  /** The files that native programs have seen and left. */
  readonly files: FileSystem | undefined;
}

/** A machine without faults and without peers, which has an empty data directory. */
export function machineWithData(
  { name, ip }: Pick<Machine, "name" | "ip"> = { name: "lone", ip: 0x0a00_0001 },
  disk: Pick<Plan, "hazards" | "fileSystem"> = {},
): Machine {
  const machine = { ...loneMachine(0, disk), name, ip, stalls: new Stalls(() => true) };
  const { tree } = machine.disk;
  machine.network.addHost(name, ip);
  tree.add({ directory: tree.root, name: homePath.slice(1) }, tree.newDirectory(0o700));
  return machine;
}

/** Runs a guest until it ends, or for this virtual time. */
export function runAlone(machine: Machine, launch: (start: Start) => GuestProcess, limitMs: number): LoneOutcome {
  const { timeline } = machine;
  const lines: string[] = [];
  let [exitCode, obstacle]: [number?, string?] = [];
  const guest = launch({
    machine,
    random: new SimRandom(0),
    onLine: (line) => lines.push(line),
    onExit: ({ code }) => {
      exitCode = code;
    },
    giveUp: (reason) => {
      obstacle = reason;
    },
  });
  try {
    const endMs = timeline.nowMs + limitMs;
    while ((exitCode ?? obstacle) === undefined && timeline.nextUs <= 1_000 * endMs) timeline.step();
  } finally {
    guest.kill(false);
  }
  const files = guest instanceof NativeGuest ? guest.kernel.files : undefined;
  return { exitCode, obstacle, lines, files, refusals: guest.refusals ?? [] };
}
