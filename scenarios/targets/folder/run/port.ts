/*
 * What the run of a folder asks of its world, beside the `Machines` on which the table of faults works.
 */

import type { FileCall, InstantCall } from "../../../disk/call-faults.ts";
import type { Later } from "../../../later.ts";
import type { CrashState } from "../../../plan/crash-state.ts";
import type { Destruction, PointFault } from "../../../plan/folder-plan.ts";
import type { ExitStatus } from "../../../run/exit.ts";
import type { Work } from "../../../run/work.ts";
import type { Comparison } from "../copy/old-or-new.ts";
import type { HistoryFile } from "../history/lines.ts";
import type { Requests } from "../requests/requests.ts";
import type { HalfOpen } from "./half-open.ts";

/** A command that has been started. */
export interface RunningCommand {
  /** Kills it with all its descendants, also if it has ended itself. */
  kill(): void;
  /** Absent: the world sees no calls. */
  conduct?(): Conduct | undefined;
  /** Its processes and their own clock stand still for that time. */
  hold?(forMs: number): void;
}

/** What the calls of a command and its descendants have met. */
export interface Conduct {
  readonly requests: Requests;
  /** It has not tried to change the disk. */
  hasOnlyRead: boolean;
  /**
   * One of its calls has failed with EIO or ENOSPC. "earlier": it has gone on with its work since. "reread": it has only
   * read a file that was open already, which a rollback does too.
   */
  diskError?: "last" | "reread" | "earlier";
  /** Sentences about the calls that the world has refused its machine. */
  readonly refusals?: readonly string[];
}

/** Learns what one command does. */
export interface CommandObserver {
  /** `hold` needs it. That clock does not follow the jumps of its machine's clock. */
  readonly hasOwnClock?: true;
  readonly onOutcome?: Requests["onOutcome"];
  /** Gets the standard output and the standard error of the command and its descendants. */
  onOutput(text: string): void;
  /** A kill of its machine has the sender "faultline". @param isReported the check of crashes has got this end */
  onEnd(status: ExitStatus, isReported?: boolean): void;
}

/** The world also calls `noteServiceEnd` and `noteSdkLine` of its `FolderRun`. */
export interface FolderWorld {
  readonly nowMs: () => number;
  readonly later: Later;
  readonly launch: (work: Work<unknown>) => void;
  /** Hides secrets in a whole line of a command, which can come in several writes. */
  readonly mask?: (line: string) => string;
  /** The world calls `history.look` of its `FolderRun` when the file may have changed. Absent: it is not checked. */
  readonly historyFile?: HistoryFile | undefined;
  /** Starts that command on the machine "test", which is up, or in its container as soon as that is up. */
  start(name: string, observer: CommandObserver): RunningCommand;
  /** Starts one attempt in the container of that service. Absent: the world runs no containers. */
  readonly startHealthCheck?: (service: string, observer: CommandObserver) => RunningCommand;
  /** Starts the line of a service whose machine is up, but for which `FolderRun.mayRun` was false. */
  runService(name: string): void;
  /** All that have been half open so far. Absent: the world cannot tell. */
  halfOpen?(): readonly HalfOpen[];
  /** Receives a text for the user when a service ends for the first time. */
  onFirstEnd?(text: string): void;
  /** A service has written `antithesis_setup`, so further plans should wait for that. */
  onSetupReport(): void;
  /** Runs `first`, unless the machines have its files already. Then it makes all files durable. */
  setUp(first: Work): Work;
  /** Whether a service had a file at the end of the set-up. Absent: the world cannot tell. */
  hasFilesOfSetUp?(): boolean;
  /** Applies to all files of that machine, which is down. */
  destroyData(node: string, how: Destruction): Work;
  /** Returns the files of a copy. Absent: the world makes no copies. */
  readCopy?(): Comparison | undefined;
  /** Absent: the world sees no single steps, so each fault at a point follows its phase. */
  readonly points?: PointWorld;
}

/** A world that calls `FolderRun.reach` before each step of a machine. */
export interface PointWorld {
  /** The machine already has the files that the plan's faults leave, so only the last run of the checks remains. */
  readonly isShortCut: boolean;
  /** Runs before the fault of that point, if it has one. */
  onPoint(point: Point): void;
  /** Lets a power loss take what the fault says. Absent: the world chooses the loss. */
  prepare?(fault: PointFault): void;
  /** Keeps the thread that takes this step from its next one. Returns the function that lets it go on. */
  holdThread?(): () => void;
  /** Remembers the files of the machine "test", and the notes. Undefined: that machine has more state than those. */
  saveFiles?(): SavedFiles | undefined;
  /** The names of the processes on the machine "test", which is up. */
  processNames?(): readonly string[];
  /** The pages that a failed sync has dropped leave the cache of that machine, which is down. Absent: they stay. */
  dropCache?(node: string): Work;
}

/** The state that the first of the final checks has found. */
export interface SavedFiles {
  hasChanged(): boolean;
  /** Also ends all processes. */
  restore(): void;
}

/** What a machine is about to do. */
export interface Step {
  /** "end" stands for the time after the last step of a phase, and "restore" for that between two checks. */
  readonly call: FileCall["call"] | InstantCall | "send" | "restore" | "end";
  /** A path, the name of a call of System V, or the first bytes that are sent. */
  readonly subject: string;
  /** For a rename or a link: the old path and the new one. */
  readonly paths?: readonly [from: string, to: string];
  /** It changes something that a kill keeps, and that a power loss removes. */
  readonly isInMemory?: true;
  /** As strace names it, if the world knows it. The sync of a write with O_SYNC has the name of that write. */
  readonly systemCall?: string;
  /** The part of the file that it writes, allocates or syncs. Absent for a sync of the whole file. */
  readonly offset?: number;
  /** A send to another machine has it too. */
  readonly lengthBytes?: number;
  /** A kill can end this write at the border of a page. */
  readonly isDivisible?: true;
  /** It is a rename or a link from or to /tmp. */
  readonly crossesTmp?: true;
  /** For a truncation: the new size. */
  readonly sizeBytes?: number;
  /** The number of free blocks that a write needs, if the world knows it. */
  readonly newBlocks?: number;
  /** For a send: the other machine to which it goes. */
  readonly receiver?: string;
  /** For a send to another machine over TCP. `isReply`: the sender has accepted the connection. */
  readonly connection?: { readonly clientPort: number; readonly isReply: boolean };
  /** For a send: the time at which its machine has last stored data. */
  readonly wroteAtMs?: number | undefined;
  /** It goes from or to a container that only runs commands, or a suite in the container of a service. */
  readonly isWithClient?: true;
  /** Such a suite sends it to another machine. */
  readonly isOfSuite?: true;
  /** Equal for sends that differ only in numbers and generated names. */
  readonly topic?: string;
  /** The byte of a binary send that most likely names its operation. */
  readonly frameType?: number | undefined;
}

/** The paths that a step on files names. */
export const pathsOf = ({ subject, paths }: Step): readonly string[] => paths ?? [subject];

/** A place for a fault. */
export interface Point extends Step, Pick<PointFault, "node" | "during" | "point"> {
  readonly atMs: number;
  /** For a reply: a time shortly before its request, and if possible before its connection. A search adds it. */
  readonly idleAtMs?: number;
  /** For a service: the most telling states that a power loss can leave here. Empty if it equals a kill. */
  readonly losses?: readonly CrashState[];
  /** The notes have changed since the previous point, so a crash here must keep a new promise. */
  readonly followsNote?: true;
}
