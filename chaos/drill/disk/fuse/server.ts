/*
 * The process that serves the members' disks. Descriptor 3 is its connection to the kernel, and the drill sends
 * commands as messages. It is a process of its own because the drill reads and writes these files too: a process that
 * waits for its own file system cannot even be killed.
 *
 *   node server.js KIND MEMBER…
 */
import { read, writevSync } from "node:fs";
import { CallFaults, type CallRule, type Trap } from "../../../../scenarios/disk/call-faults.ts";
import type { PowerLoss } from "../../../../scenarios/disk/file-tree.ts";
import { seededRandom } from "../../../member/random.ts";
import { FileSystem } from "./file-system.ts";
import { decodeRequest, requestBytesMax } from "./protocol.ts";

export type DiskCommand =
  | {
      readonly type: "attach" | "holdSyncs" | "repair" | "syncAll" | "fill" | "free";
      readonly member: string;
    }
  | { readonly type: "losePower"; readonly member: string; readonly seed: number }
  | { readonly type: "detach"; readonly member: string; readonly wasKilled: boolean }
  | { readonly type: "addRule"; readonly member: string; readonly rule: CallRule }
  | { readonly type: "addTrap"; readonly trap: Trap }
  | { readonly type: "removeTrap"; readonly id: number };

/** Each command gets one `done`, in the order of the commands. */
export type DiskMessage =
  | { readonly type: "done"; readonly loss?: PowerLoss | undefined }
  | { readonly type: "trapped"; readonly id: number; readonly member: string };

const device = 3;
const [kind, ...members] = process.argv.slice(2);
const send = (message: DiskMessage): void => void process.send?.(message);
const faults = new CallFaults(
  (delayMs, work) => setTimeout(work, delayMs),
  (id, member) => send({ type: "trapped", id, member }),
);
const fileSystem = new FileSystem(members, kind === "ext4" ? kind : "posix", faults);

function carryOut(command: DiskCommand): PowerLoss | undefined {
  switch (command.type) {
    case "attach":
    case "holdSyncs":
    case "repair":
      faults[command.type](command.member);
      return undefined;
    case "detach":
      faults.detach(command.member, !command.wasKilled);
      return undefined;
    case "addRule":
      faults.addRule(command.member, command.rule);
      return undefined;
    case "addTrap":
      faults.addTrap(command.trap);
      return undefined;
    case "removeTrap":
      faults.removeTrap(command.id);
      return undefined;
    case "fill":
    case "free":
      fileSystem.treeOf(command.member).freeBytes = command.type === "fill" ? 0 : Number.POSITIVE_INFINITY;
      return undefined;
    case "syncAll":
      fileSystem.treeOf(command.member).syncAll();
      return undefined;
    case "losePower":
      fileSystem.dropCaches(command.member);
      return fileSystem.treeOf(command.member).losePower(seededRandom(String(command.seed)));
    default:
      return command satisfies never;
  }
}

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
process.on("message", (command: DiskCommand) => send({ type: "done", loss: carryOut(command) }));
if (process.connected) serve();
