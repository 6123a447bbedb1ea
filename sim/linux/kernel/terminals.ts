/*
 * The pseudo-terminals of one start: their files in /dev, and the sessions that they control. A background group may
 * read and write like the foreground group. Source: pts(4), tty(4) and credentials(7).
 * A terminal has no packet mode, and each user can open it.
 */

import { noBytes } from "../bytes.ts";
import { deviceEntry, directoryEntry, type Entry, type EntryMaker, NamedFile } from "../files/entry.ts";
import { fileType, O, type OpenFile } from "../files/open-file.ts";
import { Master, Slave, Terminal, terminalsPath } from "../files/terminal.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import type { Process } from "./process.ts";
import { signals } from "./signals.ts";

/** Each minor number of a device fits into one byte. */
const terminalsMax = 256;
const deviceNumbers = { tty: 0x500, master: 0x502, firstSlave: 0x8800 } as const;
const ttyGroup = 5;
/** O_NOCTTY. */
const takesNoControl = 0o400;

interface Processes {
  caller(): Process;
  signal(isReceiver: (process: Process) => boolean, signal: number): void;
}

const device =
  (status: Partial<FileStatus>, open: (entry: Entry, flags: number) => OpenFile | number): EntryMaker =>
  (path) => {
    const entry: Entry = {
      ...deviceEntry(() => noBytes, status)(path),
      open: (flags) => (flags & O.path ? new NamedFile(entry, flags) : open(entry, flags)),
    };
    return entry;
  };

/** As stat(2) gives it for a slave. */
export const deviceNumberOf = ({ number }: Terminal): number => deviceNumbers.firstSlave + number;

/** One for each kernel. */
export class Terminals {
  readonly #processes: Processes;
  /** By their numbers. A number is free again when no file and no session has its terminal. */
  readonly #all: Terminal[] = [];

  constructor(processes: Processes) {
    this.#processes = processes;
  }

  /** By their names in /dev. */
  get devices(): { readonly [name: string]: EntryMaker } {
    const ptmx = device({ deviceNumber: deviceNumbers.master }, (entry, flags) => this.#openMaster(entry, flags));
    const slaves = () => this.#all.filter((it) => !it.isHungUp).map((it) => [it.number, () => this.slaveOf(it)]);
    return {
      ptmx,
      pts: directoryEntry(() => ({ ...Object.fromEntries(slaves()), ptmx })),
      tty: device({ deviceNumber: deviceNumbers.tty }, (entry, flags) => {
        const terminal = this.of(this.#processes.caller());
        return terminal === undefined ? E.NXIO : new Slave(terminal, entry, flags);
      }),
    };
  }

  /** The controlling terminal of a process. */
  of({ session }: Process): Terminal | undefined {
    return this.#all.find(({ control, isHungUp }) => control?.session === session && !isHungUp);
  }

  slaveOf(terminal: Terminal): Entry {
    const { owner, number } = terminal;
    const status = { deviceNumber: deviceNumberOf(terminal), mode: fileType.device | 0o620, owner, group: ttyGroup };
    return device(status, (entry, flags) => {
      if (terminal.isLocked || terminal.isHungUp) return E.IO;
      const slave = new Slave(terminal, entry, flags & ~takesNoControl);
      if (slave.isReadable && !(flags & takesNoControl)) this.attach(terminal, this.#processes.caller());
      return slave;
    })(`${terminalsPath}/${number}`);
  }

  /** Makes it the controlling terminal of the session that this process leads. Returns false if that is not allowed. */
  attach(terminal: Terminal, process: Process): boolean {
    const { id, session, group } = process;
    if (id !== session) return false;
    if (this.of(process) === undefined) terminal.control ??= { session, group };
    return terminal.control?.session === session;
  }

  /** Takes the terminal from the session that this process leads, if any. */
  detach({ id }: Process): void {
    for (const terminal of this.#all) {
      const { control } = terminal;
      if (control?.session !== id) continue;
      terminal.control = undefined;
      this.#hangUp(({ group }) => group === control.group);
    }
  }

  #hangUp(isReceiver: (process: Process) => boolean): void {
    for (const signal of [signals.hangUp, signals.resume]) this.#processes.signal(isReceiver, signal);
  }

  #openMaster(entry: Entry, flags: number): Master | number {
    const free = this.#all.find(({ ends, control }) => ends.size === 0 && control === undefined);
    const number = free?.number ?? this.#all.length;
    if (number === terminalsMax) return E.NOSPC;
    const terminal: Terminal = new Terminal(
      { number, owner: this.#processes.caller().credentials.user.file },
      {
        onSignal: (signal) => this.#processes.signal(({ group }) => group === terminal.control?.group, signal),
        onHangUp: () => this.#hangUp(({ id }) => id === terminal.control?.session),
      },
    );
    this.#all[number] = terminal;
    return new Master(terminal, entry, flags & ~takesNoControl);
  }
}
