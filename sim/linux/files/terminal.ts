/*
 * A pseudo-terminal and its open files. Source: pty(7) and pts(4).
 */
import { noBytes } from "../bytes.ts";
import { E } from "../ptrace/errors.ts";
import type { FileStatus } from "../ptrace/file-status.ts";
import type { Entry } from "./entry.ts";
import { LineDiscipline } from "./line-discipline.ts";
import { OpenFile, ready } from "./open-file.ts";

/** The directory of the slaves. */
export const terminalsPath = "/dev/pts";

interface TerminalEvents {
  /** The foreground group must get this signal. */
  onSignal(signal: number): void;
  /** The master is closed. */
  onHangUp(): void;
}

/** The state that a master and its slaves share. */
export class Terminal {
  /** Its name in /dev/pts. */
  readonly number: number;
  readonly owner: number;
  readonly events: TerminalEvents;
  readonly queues = new LineDiscipline();
  readonly ends = new Set<TerminalEnd>();
  /** A `struct winsize`. */
  size: Buffer = Buffer.alloc(8);
  /** The session whose controlling terminal it is, and the foreground group of that session. */
  control: { readonly session: number; group: number } | undefined;
  isLocked = true;
  isHungUp = false;
  /** All slaves that were open are closed. */
  isAbandoned = false;

  constructor({ number, owner }: Pick<Terminal, "number" | "owner">, events: TerminalEvents) {
    this.number = number;
    this.owner = owner;
    this.events = events;
  }

  notify(): void {
    for (const end of this.ends) end.notify();
  }
}

/** It has a name, but no position. */
export abstract class TerminalEnd extends OpenFile {
  readonly terminal: Terminal;
  readonly entry: Entry;

  constructor(terminal: Terminal, entry: Entry, flags: number) {
    super(flags);
    this.terminal = terminal;
    this.entry = entry;
    terminal.ends.add(this);
    terminal.isAbandoned = false;
  }

  override status(): FileStatus {
    return this.entry.status();
  }

  protected override close(): void {
    const { terminal } = this;
    terminal.ends.delete(this);
    terminal.isAbandoned = ![...terminal.ends].some((end) => end instanceof Slave);
    terminal.notify();
  }
}

/** The end of a program such as script(1). */
export class Master extends TerminalEnd {
  override get unreadBytes(): number {
    return this.terminal.queues.output.length;
  }

  override poll(): number {
    const { queues, isAbandoned } = this.terminal;
    return (
      (this.unreadBytes > 0 ? ready.in : 0) | (queues.inputRoom > 0 ? ready.out : 0) | (isAbandoned ? ready.hangUp : 0)
    );
  }

  override read(length: number): Uint8Array | number {
    const { terminal } = this;
    if (this.unreadBytes === 0) return terminal.isAbandoned ? E.IO : E.AGAIN;
    const bytes = Buffer.from(terminal.queues.output.splice(0, length));
    terminal.notify();
    return bytes;
  }

  override write(bytes: Buffer): number {
    const { queues, events } = this.terminal;
    if (queues.inputRoom === 0) return E.AGAIN;
    const taken = bytes.subarray(0, queues.inputRoom);
    for (const signal of [...taken].flatMap((byte) => queues.type(byte) ?? [])) events.onSignal(signal);
    this.terminal.notify();
    return taken.length;
  }

  protected override close(): void {
    this.terminal.isHungUp = true;
    super.close();
    this.terminal.events.onHangUp();
  }
}

/** The end of the programs that run in the terminal. */
export class Slave extends TerminalEnd {
  override get unreadBytes(): number {
    return this.terminal.queues.inputBytes;
  }

  override poll(): number {
    const { queues, isHungUp } = this.terminal;
    if (isHungUp) return ready.in | ready.out | ready.error | ready.hangUp;
    return (queues.hasInput() ? ready.in : 0) | (queues.outputRoom > 0 ? ready.out : 0);
  }

  override read(length: number): Uint8Array | number {
    const { queues, isHungUp } = this.terminal;
    if (isHungUp) return noBytes;
    if (!queues.hasInput(length)) return queues.readTimeoutMs === 0 ? noBytes : E.AGAIN;
    const bytes = queues.takeInput(length);
    this.terminal.notify();
    return bytes;
  }

  override write(bytes: Buffer): number {
    const { queues, isHungUp } = this.terminal;
    if (isHungUp) return E.IO;
    if (queues.outputRoom === 0) return E.AGAIN;
    const taken = bytes.subarray(0, queues.outputRoom);
    queues.print(taken);
    this.terminal.notify();
    return taken.length;
  }
}
