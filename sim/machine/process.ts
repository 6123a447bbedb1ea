/*
 * What a world needs of a program that runs on a machine, whatever kind of guest it is.
 */

import type { Random } from "../../core/index.ts";
import type { Assertion } from "../../scenarios/run/assertions.ts";
import type { Calls } from "../../scenarios/run/excuses/evidence.ts";
import type { Exit } from "../../scenarios/run/exit.ts";
import type { Absences } from "../../scenarios/targets/store/absences.ts";
import type { Descriptor } from "./descriptors.ts";
import type { Machine } from "./machine.ts";

export const sigterm = 15;

/** The end of one process of a guest. */
export interface GuestExit extends Exit {
  /** The exit code that a shell would report. */
  readonly code: number;
  /** The last lines that can explain it. Absent: all lines of the guest. */
  readonly log?: readonly string[];
}

/** What every kind of guest gets for its start. */
export interface Launch {
  /** Gets the name of each call on files that the simulator refuses, although Linux may offer it. */
  readonly onRefusedFileCall?: (name: string) => void;
  /** Gets what the machine of a script lacks. */
  readonly absences?: Pick<Absences, "note" | "noteExit">;
  readonly machine: Machine;
  readonly random: Random;
  /** Whether the lines in the file with this absolute path belong to the log. */
  isLogFile?(path: string): boolean;
  /** Receives the lines of the standard output, the standard error and the log files. */
  onLine(line: string, processId?: number): void;
  /** Receives what the simulator itself has to say about a process. It is for readers, and no check sees it. */
  onRemark?(text: string): void;
  /** The whole guest has ended with this process. */
  onExit(exit: GuestExit): void;
  /** A process has ended while others may go on. */
  onProcessExit?(exit: GuestExit): void;
  /** Runs once for each place and outcome of the program's own assertions. Undefined: a process that has some starts. */
  onAssertion?(assertion: Assertion | undefined): void;
  /** Receives each line that a native process writes to the file of the SDKs. */
  onSdkLine?(line: string): void;
  /** Runs before each call that sends bytes or changes a file. It may kill the process. */
  onEffect?(): void;
  /** A thread has computed or polled for this time. */
  onBusy?(durationNs: number): void;
}

/** The heap of a process with a garbage collector. */
export interface GuestHeap {
  /** Includes garbage. */
  readonly allocatedBytes: number;
  /** The result of the last collection. Undefined: none has ended since `collect`. */
  readonly liveBytes: number | undefined;
  /** Starts a collection, which changes the schedule. The process must be suspended. */
  collect(): void;
}

/** Something that a process keeps open. A native guest gives only the path of a file, or a name for its kind. */
export type HeldDescriptor =
  Descriptor | { readonly type: "path"; readonly path: string } | { readonly type: "other"; readonly name: string };

/** A running program. The optional members are abilities that only some kinds of guests have. */
export interface GuestProcess {
  readonly isPaused: boolean;
  /** While it runs, a trap of the disk cannot hold its call. So a kill must come inside that call. */
  readonly cannotBeHeld?: true;
  /** True inside its calls to the host, and after a watchdog or a trap has interrupted it. */
  readonly isRunning: boolean;
  readonly descriptors: Iterable<HeldDescriptor>;
  /** From its sockets and files, since its start. */
  readonly readBytes: number;
  /** Lines that list what the simulator has refused it, although Linux may offer it. */
  readonly refusals?: readonly string[];
  readonly heap?: GuestHeap | undefined;
  /**
   * The stacks of all goroutines, or of the one that was interrupted. An interrupted process cannot go on. Asking does not
   * change the run.
   */
  stacks?(): readonly string[];
  /**
   * Reports soon which functions have allocated the live heap since the first such request. That changes the schedule.
   *
   * @param onSample gets a stack, with the innermost function first, and an estimate of its bytes
   */
  readonly sampleHeap?: ((onSample: (functions: readonly string[], bytes: number) => void) => void) | undefined;
  /** What the calls of the thread that writes a line of that process have met. */
  callsOf?(processId: number | undefined): Calls | undefined;
  /** Names the thread that has computed or polled the longest, and its functions. Asking does not change the run. */
  busyPlace?(): string | undefined;
  pause(): void;
  /** Also lets a process that is not paused look at its clock again. */
  resume(): void;
  signal(number: number): void;
  /** @param isSilent its peers are not told, as after a power loss */
  kill(isSilent: boolean): void;
}
