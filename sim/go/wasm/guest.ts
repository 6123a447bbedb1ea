/*
 * What the calls of a guest to its host work on.
 */
import type { Descriptors } from "../../machine/descriptors.ts";
import type { Machine } from "../../machine/machine.ts";
import type { Memory } from "./memory.ts";

export interface Guest {
  readonly machine: Machine;
  readonly descriptors: Descriptors;
  readonly memory: Memory;
  /** Ends the process for something that Linux has and the host lacks, by throwing. For etcd it returns ENOSYS. */
  lack(name: string): number;
  /** Runs before each call that sends bytes or changes a file. The process may end here, and the call then throws. */
  beforeEffect(): void;
  /** Runs before a write to a file, which may be a log. The process may end here too. */
  onFileWrite(fd: number, path: string, bytes: Uint8Array): void;
  /** Lets the process run again at this time, unless it runs earlier. */
  wakeAt(timeNs: number): void;
}
