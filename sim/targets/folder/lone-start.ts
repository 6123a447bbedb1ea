/*
 * Runs the line of a service on a machine without peers, and finds the state in which its server begins.
 *
 * The server is the program that first makes contact: it uses an address that other machines can reach, the notes, or the
 * file of the SDKs. Until then, the line does the same with and without peers. A shared mount is contact too, except for
 * reads of the existing files of a folder: a database often reads its schema from a project that another service mounts.
 */

import type { Random } from "../../../core/index.ts";
import { pathOf } from "../../../scenarios/disk/file-tree.ts";
import { imageOf, type TreeImage } from "../../../scenarios/disk/tree-image.ts";
import { showsBug } from "../../../scenarios/run/process-exit.ts";
import { stopFaultsPath } from "../../../scenarios/targets/folder/variables.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import { runAlone } from "../../linux/alone.ts";
import type { NativeCommand } from "../../linux/command.ts";
import { directoryEntry, NamedFile } from "../../linux/files/entry.ts";
import { mountAround } from "../../linux/files/root.ts";
import { NativeGuest } from "../../linux/guest.ts";
import type { MadeCall } from "../../linux/kernel/execution.ts";
import type { Kernel } from "../../linux/kernel/kernel.ts";
import type { Image } from "../../linux/kernel/loader.ts";
import type { Process } from "../../linux/kernel/process.ts";
import { handlers } from "../../linux/kernel/signals.ts";
import { callName } from "../../linux/ptrace/call-numbers.ts";
import type { Machine } from "../../machine/machine.ts";
import type { GuestExit } from "../../machine/process.ts";
import { hashedState } from "./states.ts";

/** Fewer system calls are not worth a cache. */
export const costlyCalls = 2_000;
const [linesMax, programsMax] = [5_000, 1_000];

/** The first instruction of a program, beside which only its ancestors exist. */
interface Beginning {
  readonly process: Process;
  /** The line's time, system calls and output so far. */
  readonly atMs: number;
  readonly calls: number;
  readonly lines: readonly string[];
  readonly sharedReads: readonly string[];
  readonly disk: TreeImage;
  /** The files at the end of the last costly process. */
  readonly diskAfterWork: TreeImage | undefined;
  /** All that the program inherits, as plain data. */
  state(): unknown;
}

interface LoneOptions {
  readonly random: Random;
  /** The time for the first contact. */
  readonly limitMs: number;
  /** The time for which a server must keep its ancestors waiting. */
  readonly stayMs: number;
  /** The mounts whose files another mount shows too. */
  readonly sharedPaths: readonly string[];
}

/** The constructor makes the whole run. */
export class LoneStart {
  /** Undefined if the line has failed, or if more than files may have been left of its earlier work. */
  server: Beginning | undefined;
  readonly sources: readonly Source[];
  readonly #options: LoneOptions;
  readonly #beginnings = new Map<Image, Beginning | undefined>();
  /** By process: the positions of its first and its last call among all calls, and whether it waits for a child. */
  readonly #activity = new Map<number | undefined, { first: number; last: number; isWaiting: boolean }>();
  readonly #lines: string[] = [];
  readonly #sharedReads = new Set<string>();
  #calls = 0;
  #diskAfterWork: TreeImage | undefined;
  #hasContact = false;
  #giveUp: ((reason: string) => void) | undefined;

  constructor(machine: Machine, command: NativeCommand, options: LoneOptions) {
    this.#options = options;
    const { files } = runAlone(
      machine,
      (start) => {
        this.#giveUp = start.giveUp;
        const contact = (): void => this.#noteContact(guest.kernel, false);
        const guest: NativeGuest = new NativeGuest({
          ...start,
          random: options.random,
          commands: [command],
          onLine: (line) => this.#lines.push(line) > linesMax && this.#stop(),
          onCall: (call) => this.#noteCall(guest.kernel, call),
          onProcessExit: (exit) => this.#noteExit(machine, exit),
          onSdkLine: contact,
          onAssertion: contact,
        });
        for (const path of ["/notes", stopFaultsPath])
          guest.kernel.files.mount(path, () => ({ ...directoryEntry(() => ({}))(path), noteLookup: contact }));
        if (options.sharedPaths.length > 0) this.#watchSharedMounts(guest.kernel, contact);
        machine.timeline.onMessage = ({ from, to }) => from !== to && contact();
        machine.timeline.later(options.limitMs, contact);
        return guest;
      },
      options.limitMs + options.stayMs,
    );
    this.sources = files?.host.sources ?? [];
  }

  #watchSharedMounts({ machine: { disk }, files }: Kernel, contact: () => void): void {
    const sharedMountAt = (path: string) => {
      const mount = mountAround(files.mountPoints, path)?.mount;
      return mount && this.#options.sharedPaths.includes(mount.path) ? mount : undefined;
    };
    disk.onChange = ({ path }) => {
      if (sharedMountAt(path)) contact();
      return () => undefined;
    };
    disk.looks.observer = (look) => {
      const path = pathOf(look.node) + (look.at === "name" ? `/${look.name}` : "");
      const mount = sharedMountAt(path);
      if (mount === undefined) return;
      const isMissing = look.at === "name" && !disk.tree.childOf({ directory: look.node, name: look.name });
      if (isMissing || mount.type !== "bind") contact();
      else if (look.at === "listing" || look.node.type === "file") this.#sharedReads.add(path);
    };
  }

  #stop(): void {
    this.#hasContact = true;
    this.#giveUp?.("the rest of the start needs the other machines");
  }

  #noteCall(kernel: Kernel, { number, firstArguments: [, addressAt = 0, addressBytes = 0] }: MadeCall): void {
    if (kernel.current === undefined) return;
    const [{ process, thread }, name, last] = [kernel.current, callName(number), ++this.#calls];
    const first = this.#activity.get(process.id)?.first ?? last;
    this.#activity.set(process.id, { first, last, isWaiting: name === "wait4" || name === "waitid" });
    if (this.#hasContact) return;
    if (!this.#beginnings.has(process.image)) this.#beginnings.set(process.image, this.#beginningOf(kernel, process));
    if (this.#beginnings.size > programsMax) this.#stop();
    const hasAddress = (name === "bind" || name === "connect") && (addressBytes | 0) >= 16;
    const { sharesLocalhost } = kernel.machine.network.forwarding;
    if (hasAddress && isPublic(thread.tracee.read(addressAt, Math.min(24, addressBytes | 0)), sharesLocalhost))
      this.#noteContact(kernel, name === "bind");
  }

  #noteExit({ disk }: Machine, exit: GuestExit): void {
    if (this.#hasContact) return;
    // Each run must see this crash.
    if (showsBug({ ...exit, log: exit.log ?? [] })) this.#stop();
    const { first = this.#calls } = this.#activity.get(exit.processId) ?? {};
    if (this.#calls - first >= costlyCalls) this.#diskAfterWork = imageOf(disk.tree);
  }

  /**
   * After `exec`, a shell has no memory left. Otherwise it may remember that this is the first start. That is harmless only
   * if its child is a server, for whose end it keeps waiting.
   */
  #noteContact({ current, machine, processes }: Kernel, isListening: boolean): void {
    if (this.#hasContact || current === undefined) return;
    this.#hasContact = true;
    this.server = this.#beginnings.get(current.process.command.image);
    const [child, calls] = [this.#beginnings.get(current.process.image), this.#calls];
    if (!isListening || child === undefined || child === this.server) {
      this.#stop();
      return;
    }
    machine.timeline.later(this.#options.stayMs, () => {
      const ancestors = ancestorsOf(child.process).map(({ id }) => this.#activity.get(id));
      const isAwaited = ancestors.every((it) => it?.isWaiting && it.last < calls);
      const hasSiblings = [...processes.values()].some(
        (it) => ![it, ...ancestorsOf(it)].includes(child.process) && !ancestorsOf(child.process).includes(it),
      );
      if (isAwaited && !hasSiblings) this.server = child;
      this.#stop();
    });
  }

  #beginningOf({ processes, boot, files, machine }: Kernel, process: Process): Beginning | undefined {
    const lineage = [process, ...ancestorsOf(process)];
    const objects = [...boot.segments.values(), ...boot.semaphoreSets.values(), ...boot.messageQueues.values()];
    if (processes.size > lineage.length || objects.some(({ isRemoved }) => !isRemoved)) return undefined;
    files.collectStores();
    const [disk, memory] = [imageOf(machine.disk.tree), imageOf(files.memory.disk.tree)];
    const inherited = lineage.map(inheritanceOf);
    return {
      ...{ process, disk, diskAfterWork: this.#diskAfterWork },
      ...{
        atMs: machine.timeline.nowMs,
        calls: this.#calls,
        lines: [...this.#lines],
        sharedReads: [...this.#sharedReads],
      },
      state: () => [inherited, hashedState({ wallMs: 0, disk, memory, notes: [] }).hash],
    };
  }
}

const ancestorsOf = ({ parent }: Process): Process[] => (parent === undefined ? [] : [parent, ...ancestorsOf(parent)]);

function inheritanceOf({ image, directory, umask, limits, descriptors, actions, threads }: Process): unknown {
  const open = descriptors.numbers.map((number) => {
    const { file } = descriptors.slot(number);
    return [number, file instanceof NamedFile && file.entry.path];
  });
  const ignored = new Set([...actions].flatMap(([signal, { handler }]) => (handler === handlers.ignore ? signal : [])));
  const users = threads.map(({ credentials }) => credentials);
  return [
    users,
    image.path,
    image.words,
    image.variables.toSorted(),
    directory.path,
    umask,
    [...limits],
    open,
    ignored,
  ];
}

/** Whether a `sockaddr` has an address of the Internet that other machines can use. */
function isPublic(address: Buffer, sharesLocalhost: boolean): boolean {
  const [family, version4, version6] = [address.readUInt16LE(), 2, 10];
  if (sharesLocalhost) return family === version4 || family === version6;
  return family === version4 ? address[4] !== 127 : family === version6 && !/^0+1$/.test(address.toString("hex", 8));
}
