/*
 * Disks in a FUSE file system that a process of the drill serves from memory (fuse/). It sees every write, sync and
 * rename of an unmodified program. So it can delay or fail each of them, stop the member at one, and lose in a power
 * loss exactly what was not synced.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../../core/index.ts";
import { allSyncs, type CallRule, type Trap } from "../../../scenarios/disk/call-faults.ts";
import type { DiskUse } from "../../../scenarios/disk/disk-use.ts";
import type { CrashState } from "../../../scenarios/plan/crash-state.ts";
import type { FileSystemKind, LossKind } from "../../../scenarios/plan/hazards.ts";
import type { Pause } from "../../../scenarios/run/process-exit.ts";
import { basicEnvironment, programFile } from "../../cluster/programs.ts";
import type { Answer } from "../machine/abilities.ts";
import { problemOf, ToolError } from "../machine/tools.ts";
import type { Disks } from "./disks.ts";
import { type Mount, mountFuse } from "./fuse/mount.ts";
import type { DiskCommands, DiskMessage } from "./fuse/server.ts";
import type { UnsupportedFile } from "./unsupported-files.ts";

/** Mounts a file system once, to see whether this machine allows it. */
export async function probeServedDisks(): Promise<Answer> {
  const problem = await problemOf(async () => {
    const mount = await mountFuse();
    closeSync(mount.device);
    await mount.unmount();
  });
  return problem === undefined ? { how: "a FUSE file system of the drill" } : { whyNot: `needs FUSE: ${problem}` };
}

export class ServedDisks implements Disks {
  /** The files that the file system has refused to create, oldest first. */
  readonly unsupported: UnsupportedFile[] = [];
  /** What the next power loss of each member leaves, in place of a random state. */
  readonly nextStates = new Map<string, CrashState>();
  readonly #mount: Mount;
  readonly #server: ChildProcess;
  /** Resolves with the way in which the server ended. */
  readonly #ended: Promise<string>;
  /** One function for each command without an answer, oldest first. */
  readonly #waiting: ((answer: unknown) => void)[] = [];
  readonly #traps = new Map<number, (member: string) => void>();
  #lastTrapId = 0;
  readonly #attached = new Set<string>();
  readonly #delays: (Pause & { readonly member: string })[] = [];
  readonly #failedAtMs = new Map<string, number>();

  /** @throws ToolError when this machine does not allow it */
  static async open(names: readonly string[], kind: FileSystemKind): Promise<ServedDisks> {
    const program = programFile("disk-server");
    return new ServedDisks(await mountFuse(), [program, kind, ...names]);
  }

  private constructor(mount: Mount, args: readonly string[]) {
    this.#mount = mount;
    // In a process group of its own, so that it still serves the members while Ctrl-C ends the drill in order.
    const server = spawn(process.execPath, args, {
      stdio: ["ignore", "ignore", "inherit", mount.device, "ipc"],
      env: basicEnvironment(),
      detached: true,
    });
    closeSync(mount.device);
    this.#server = server;
    this.#ended = new Promise((resolve) => {
      server.on("error", ({ message }) => resolve(message));
      server.once("exit", (exitCode, signal) => resolve(signal ?? `exit code ${exitCode}`));
    });
    server.on("message", (message: DiskMessage) => {
      if (message.type === "done") this.#waiting.shift()?.(message.result);
      else if (message.type === "unsupported") this.unsupported.push({ ...message, atMs: performance.now() });
      else if (message.type === "delayed") this.#delays.push(message);
      else if (message.type === "failed") this.#failedAtMs.set(message.member, message.atMs);
      else this.#traps.get(message.id)?.(message.member);
    });
  }

  async create(member: string): Promise<string> {
    await this.repair(member);
    return join(this.#mount.directory, member, "data");
  }

  beforeStart(member: string): Promise<void> {
    this.#attached.add(member);
    return this.#ask("attach", member);
  }

  /** Never fails: if the server has ended, no call waits. */
  async afterKill(member: string): Promise<void> {
    this.#attached.delete(member);
    await problemOf(() => this.#ask("detach", member, { wasKilled: true }));
  }

  slowSyncs = (member: string, delayMs: number): Promise<void> => this.addRule(member, { ...allSyncs, delayMs });
  failSyncs = (member: string, { persistent }: { readonly persistent: boolean }): Promise<void> =>
    this.addRule(member, { ...allSyncs, error: "EIO", once: !persistent });
  addRule = (member: string, rule: CallRule): Promise<void> => this.#ask("addRule", member, rule);
  holdSyncs = (member: string): Promise<void> => this.#ask("holdSyncs", member);
  free = (member: string): Promise<void> => this.#ask("free", member);

  async fill(member: string): Promise<string> {
    await this.#ask("fill", member);
    return "its disk is full: files grow only into space that the node frees";
  }

  async repair(member: string): Promise<void> {
    await Promise.all([this.free(member), this.#ask("repair", member)]);
  }

  losePower(member: string, random: Random, kind?: LossKind): Promise<string> {
    const state = this.nextStates.get(member);
    this.nextStates.delete(member);
    return this.#ask("losePower", member, { seed: random.nextUint32(), kind: state ?? kind });
  }

  /** The most telling states that a power loss could leave now. */
  crashStatesOf = (member: string, max: number): Promise<readonly CrashState[]> =>
    this.#ask("crashStatesOf", member, max);
  useOf = (member: string): Promise<DiskUse> => this.#ask("useOf", member);
  /** The path and the size of each file. Empty if the server has ended, which `useOf` reports. */
  async sizesOf(member: string): Promise<ReturnType<DiskCommands["sizesOf"]>> {
    return Promise.race([this.#ended.then(() => []), this.#ask("sizesOf", member)]);
  }

  delaysOf = (member: string): readonly Pause[] => this.#delays.filter((it) => it.member === member);
  failedAtMs = (member: string): number | undefined => this.#failedAtMs.get(member);

  /** The work also succeeds on a full disk. Afterwards all files count as synced, and as unchanged. */
  async access<Result>(member: string, work: () => Promise<Result>): Promise<Result> {
    await this.#ask("detach", member, { wasKilled: false });
    const spareBytes = 2 ** 40;
    await this.#ask("addFreeBytes", member, spareBytes);
    const result = await work().finally(() => this.#ask("addFreeBytes", member, -spareBytes));
    await this.#ask("syncAll", member);
    if (this.#attached.has(member)) await this.beforeStart(member);
    return result;
  }

  /** `access` has synced the files already. */
  replaced = (): void => undefined;

  /**
   * Holds a member at a call, and then calls `onCall`.
   *
   * @returns a function that removes the trap and lets the call go on
   */
  async setTrap(trap: Omit<Trap, "id">, onCall: (member: string) => void): Promise<() => Promise<void>> {
    const id = ++this.#lastTrapId;
    this.#traps.set(id, onCall);
    await this.#ask("addTrap", { ...trap, id });
    return async () => {
      if (this.#traps.delete(id)) await this.#ask("removeTrap", id);
    };
  }

  async close(): Promise<void> {
    this.#server.kill("SIGKILL");
    await this.#ended;
    await this.#mount.unmount();
  }

  /** @throws ToolError when the server has ended */
  #ask<Name extends keyof DiskCommands>(name: Name, ...args: Parameters<DiskCommands[Name]>) {
    const answered = new Promise((resolve) => this.#waiting.push(resolve));
    this.#server.send({ name, args });
    const failed = this.#ended.then((how) => {
      throw new ToolError(`the process that serves the nodes' disks ended: ${how}`);
    });
    return Promise.race([answered, failed]) as Promise<ReturnType<DiskCommands[Name]>>;
  }
}
