/*
 * The process that serves the members' disks. Descriptor 3 is its connection to the kernel, and the drill sends
 * commands as messages. It is a process of its own because the drill reads and writes these files too: a process that
 * waits for its own file system cannot even be killed.
 *
 *   node server.js KIND MEMBER…
 */

import { read, writevSync } from "node:fs";
import { CallFaults } from "../../../../scenarios/disk/call-faults.ts";
import { crashStatesOf } from "../../../../scenarios/disk/crash-states.ts";
import { DiskUses } from "../../../../scenarios/disk/disk-use.ts";
import { describeLoss } from "../../../../scenarios/disk/power-loss.ts";
import { fileSizesOf } from "../../../../scenarios/disk/tree-image.ts";
import type { CrashState } from "../../../../scenarios/plan/crash-state.ts";
import type { LossKind } from "../../../../scenarios/plan/hazards.ts";
import { seededRandom } from "../../../member/random.ts";
import { FileSystem } from "./file-system.ts";
import { decodeRequest, requestBytesMax } from "./protocol.ts";

/** Each command gets one `done`, in the order of the commands. */
export type DiskMessage =
  | { readonly type: "done"; readonly result?: unknown }
  | { readonly type: "unsupported"; readonly member: string; readonly what: string }
  | { readonly type: "delayed"; readonly member: string; readonly fromMs: number; readonly untilMs: number }
  | { readonly type: "failed"; readonly member: string; readonly atMs: number }
  | { readonly type: "trapped"; readonly id: number; readonly member: string };

const device = 3;
const [fileSystemKind, ...members] = process.argv.slice(2);
const send = (message: DiskMessage): void => void process.send?.(message);
const uses = new DiskUses();
const faults = new CallFaults(
  (delayMs, work) => setTimeout(work, delayMs),
  (id, { member }) => send({ type: "trapped", id, member }),
  (member, what) => {
    const atMs = Date.now();
    uses.note(member, what, atMs);
    // The drill must know of the failure before the member can end because of it.
    if (what === "failedAtMs") send({ type: "failed", member, atMs });
  },
  (member) => {
    const fromMs = Date.now();
    return () => send({ type: "delayed", member, fromMs, untilMs: Date.now() });
  },
);
const fileSystem = new FileSystem(members, fileSystemKind === "ext4" ? "ext4" : "posix", faults, (member, what) =>
  send({ type: "unsupported", member, what }),
);

const setFreeBytes = (bytes: number) => (member: string) => {
  fileSystem.treeOf(member).freeBytes = bytes;
};

const commands = {
  attach: faults.attach.bind(faults),
  detach: (member: string, { wasKilled }: { readonly wasKilled: boolean }) => faults.detach(member, !wasKilled),
  holdSyncs: faults.holdSyncs.bind(faults),
  repair: faults.repair.bind(faults),
  addRule: faults.addRule.bind(faults),
  addTrap: faults.addTrap.bind(faults),
  removeTrap: faults.removeTrap.bind(faults),
  fill: setFreeBytes(0),
  free: setFreeBytes(Number.POSITIVE_INFINITY),
  addFreeBytes(member: string, bytes: number): void {
    const tree = fileSystem.treeOf(member);
    tree.freeBytes = Math.max(0, tree.freeBytes + bytes);
  },
  useOf: (member: string) => uses.of(member),
  sizesOf: (member: string) => fileSizesOf(fileSystem.treeOf(member)),
  syncAll(member: string): void {
    fileSystem.treeOf(member).syncAll();
    uses.note(member, "changedAtMs", undefined);
  },
  crashStatesOf: (member: string, max: number) => crashStatesOf(fileSystem.treeOf(member), max).states,
  losePower(
    member: string,
    { seed, kind }: { readonly seed: number; readonly kind: LossKind | CrashState | undefined },
  ): string {
    fileSystem.dropCaches(member);
    return describeLoss(fileSystem.treeOf(member).losePower(seededRandom(String(seed)), kind));
  },
};
export type DiskCommands = typeof commands;

/** An ordinary exit would wait for the read that is in progress. */
const end = (): void => void process.kill(process.pid, "SIGKILL");

/** ENOENT: the kernel has given up that request. ENODEV: the file system was unmounted. */
function handleError(error: unknown): void {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  if (code === "ENOENT" || code === "EINTR") return;
  if (code !== "ENODEV") process.stderr.write(`${error instanceof Error ? error.stack : error}\n`);
  end();
}

const buffer = Buffer.alloc(requestBytesMax);

function serve(): void {
  read(device, buffer, 0, buffer.length, null, (error, length) => {
    if (error !== null) handleError(error);
    else {
      fileSystem
        .answer(decodeRequest(buffer.subarray(0, length)))
        .then((parts) => parts.length > 0 && writevSync(device, parts))
        .catch(handleError);
    }
    serve();
  });
}

process.on("uncaughtException", handleError);
process.on("disconnect", end);
process.on("message", ({ name, args }: { readonly name: keyof DiskCommands; readonly args: readonly unknown[] }) =>
  send({ type: "done", result: Reflect.apply(commands[name], undefined, args) }),
);
if (process.connected) serve();
