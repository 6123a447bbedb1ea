/*
 * A thread of a native guest. Its signals, its mask and its stack for handlers exist only here, and not in the real kernel.
 */
import type { Change } from "../../machine/disk.ts";
import type { Credentials } from "../ptrace/credentials.ts";
import type { Tracee } from "../ptrace/tracee.ts";
import type { SignalInfo } from "./signals.ts";

/** `Execution` runs it. */
export class Thread {
  readonly id: number;
  readonly processId: number;
  /** An exec replaces it. */
  tracee: Tracee;
  name: string;
  credentials: Credentials;
  state: "ready" | "waiting" | "ended" = "ready";
  mask = 0n;
  /** The mask from before a call such as ppoll, which comes back after the handler that has interrupted that call. */
  savedMask: bigint | undefined;
  readonly pending: SignalInfo[] = [];
  alternateStack: { readonly at: number; readonly sizeBytes: number } | undefined;
  /** The vector registers from before each running handler, by the address of its frame. */
  extendedStates = new Map<number, Buffer>();
  /** The word that is cleared and woken when it ends. */
  idAt = 0;
  /** The head of its list of robust mutexes, or 0. */
  robustListAt = 0;
  cpuNs = 0;
  /** Also counts the time for which the simulator has put its loops to sleep. */
  busyNs = 0;
  /** Of the call in which it writes to the disk. */
  unwritten: Change["unwritten"];
  /** Another process has stopped it with ptrace(2). */
  isHeld = false;
  /** It has no effect. */
  priority: Readonly<Record<"nice" | "policy" | "io", number>> = { nice: 0, policy: 0, io: 0 };
  readonly #onReady: (thread: Thread) => void;

  constructor(
    { id, processId, tracee, name, credentials }: Pick<Thread, "id" | "processId" | "tracee" | "name" | "credentials">,
    onReady: (thread: Thread) => void,
  ) {
    this.id = id;
    this.processId = processId;
    this.tracee = tracee;
    this.name = name;
    this.credentials = credentials;
    this.#onReady = onReady;
  }

  /** Whether it runs on its stack for handlers. */
  get isOnAlternateStack(): boolean {
    const [stack, { stackAt }] = [this.alternateStack, this.tracee.registers];
    return stack !== undefined && stackAt > stack.at && stackAt <= stack.at + stack.sizeBytes;
  }

  /** Its tracer lets it go on. */
  release(): void {
    this.isHeld = false;
    this.wake();
  }

  /** Its call then checks again whether it can end. */
  readonly wake = (): void => {
    if (this.state !== "waiting") return;
    this.state = "ready";
    this.#onReady(this);
  };
}
