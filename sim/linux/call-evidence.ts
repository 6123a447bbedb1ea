/*
 * Follows the calls on sockets and files, to show later whether a connection has really caused an error.
 */
import type { Calls } from "../../scenarios/run/excuses/evidence.ts";
import { CallMarks, type Mark, type Wait } from "../machine/call-marks.ts";
import type { Timeline } from "../machine/timeline.ts";
import { DiskFile } from "./files/disk-files.ts";
import { O, type OpenFile } from "./files/open-file.ts";
import { PipeEnd } from "./files/pipes.ts";
import type { MadeCall } from "./kernel/execution.ts";
import type { Process } from "./kernel/process.ts";
import type { Thread } from "./kernel/thread.ts";
import { callNumber, callNumbersOf } from "./ptrace/call-numbers.ts";
import { E, unlessRefusal } from "./ptrace/errors.ts";
import { family, option, SocketFile, socketType } from "./sockets/socket-file.ts";

type Role = "read" | "write" | "connect" | "option" | "poll" | "other";

const withRole = (role: Role, names: string) => callNumbersOf(names).map((number) => [number, role] as const);
const roles = new Map([
  ...withRole("read", "read readv pread64 preadv preadv2 recvfrom recvmsg recvmmsg"),
  ...withRole("write", "write writev sendto sendmsg sendmmsg sendfile"),
  ...withRole("connect", "connect"),
  ...withRole("option", "getsockopt"),
  ...withRole("poll", "poll ppoll"),
  ...withRole("other", "accept accept4 shutdown getpeername"),
]);
const [closeCall, ppollCall] = [callNumber("close"), callNumber("ppoll")];
/** These results say nothing about a peer. The C library gets ENOENT for the socket of its name cache. */
const harmless = new Set([E.AGAIN, E.INTR, E.RESTART, E.INPROGRESS, E.ALREADY, E.ISCONN, E.INVAL, E.NOENT]);
/** A client that closes its socket sooner after a send has only said goodbye. */
const silenceMsMin = 20;

/** The marks of a thread, of its process and of its family. */
type Owners = readonly [CallMarks, CallMarks, CallMarks];

interface OwnedWait extends Wait {
  readonly owners: Owners;
}

/** Gets each call of one thread. */
export interface ThreadCalls {
  before(call: MadeCall): void;
  after(call: MadeCall, result: number): void;
}

/** One for each start of a node. */
export class CallEvidence {
  readonly #timeline: Timeline;
  readonly #own = new WeakMap<Thread | Process, CallMarks>();
  /** By the command. */
  readonly #families = new WeakMap<Process, CallMarks>();
  /** The sockets that the node has dialled. */
  readonly #dialled = new WeakSet<OpenFile>();
  /** The sockets whose peer owes an answer. */
  readonly #waits = new Map<OpenFile, OwnedWait>();

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  /** @param thread absent: all threads of the process */
  callsOf(process: Process, thread?: Thread): Calls {
    const { nowMs } = this.#timeline;
    return {
      own: marksIn(this.#own, thread ?? process).agesAt(nowMs),
      family: marksIn(this.#families, process.command).agesAt(nowMs),
    };
  }

  follow(process: Process, thread: Thread): ThreadCalls {
    const owners: Owners = [
      marksIn(this.#own, thread),
      marksIn(this.#own, process),
      marksIn(this.#families, process.command),
    ];
    /** Another thread may close the descriptor during the call. */
    let file: OpenFile | undefined;
    let role: Role | undefined;
    let pollWaits = false;
    let last: { readonly socket: SocketFile; readonly atMs: number } | undefined;
    return {
      before: ({ number, firstArguments: [descriptor = -1, count, timeout = 0] }) => {
        role = roles.get(number);
        if (role === undefined && number !== closeCall) return;
        pollWaits = role === "poll" && count !== 0 && hasTimeout(thread, number, timeout);
        file = role === "poll" ? undefined : process.descriptors.find(descriptor);
        if (file === undefined) return;
        if (number === closeCall && this.#waits.get(file)?.owners[1] === owners[1]) this.#giveUp(file);
        if (number === closeCall && file === last?.socket) last = undefined;
        // A signal can end the process in this call, which then has no result.
        if (role === "connect" && isConnection(file)) this.#dial(file, owners);
      },
      after: (call, result) => {
        if (role === undefined) return;
        const { nowMs } = this.#timeline;
        if (role === "poll") {
          // Python and Java wait in this call for a socket with a timeout.
          const hasTimedOut = result === 0 && pollWaits;
          if (hasTimedOut && last !== undefined) this.#await(last.socket, owners, last.atMs).hasExpired = true;
        } else if (file instanceof SocketFile && file.kind.family !== family.netlink) {
          last = { socket: file, atMs: nowMs };
          this.#noteSocket(file, owners, role, role === "option" ? this.#errorOfConnect(file, call) : result);
        } else if (file instanceof DiskFile) {
          if (role === "read" && result === 0 && !file.node.hasLowerBytes) this.#mark(owners, "fileEnd");
        } else if (file instanceof PipeEnd) {
          // A pipe can connect a worker with its parent. In a family, each pipeline of a script ends in this way.
          if (result === E.PIPE) this.#mark(owners.slice(0, 2), "failure");
          if (role === "read" && result === 0) this.#mark(owners.slice(0, 2), "pipeEnd");
        }
      },
    };
  }

  /** The process waits for no more answers. */
  ended(process: Process): void {
    const marks = this.#own.get(process);
    for (const [socket, { owners }] of this.#waits) if (owners[1] === marks) this.#giveUp(socket);
  }

  #noteSocket(socket: SocketFile, owners: Owners, role: Role, result: number): void {
    if (result === E.NOENT) return void this.#endWait(socket);
    const isDialled = this.#dialled.has(socket);
    for (const marks of owners) {
      marks.usesSockets = true;
      marks.isCaller ||= isDialled;
    }
    if (result < 0 && !harmless.has(result)) {
      this.#endWait(socket);
      this.#mark(owners, "failure");
    } else if (role === "read" && result >= 0) {
      const wait = this.#endWait(socket);
      this.#mark(owners, result > 0 ? "answer" : "socketEnd");
      if (result === 0 && isDialled && wait !== undefined) this.#mark([...owners, ...wait.owners], "failure");
    } else if (result === E.AGAIN && !(socket.flags & O.nonBlocking)) {
      const timeout = role === "write" ? option.sendTimeout : option.receiveTimeout;
      if (Number.isFinite(socket.timeoutNs(timeout))) {
        const wait = this.#await(socket, owners);
        wait.hasExpired = true;
        for (const marks of owners) marks.giveUp(wait, this.#timeline.nowMs);
      }
    } else if (role === "write" && isDialled) this.#await(socket, owners);
  }

  /** A socket that does not block reports a failed connect through SO_ERROR. */
  #errorOfConnect(socket: SocketFile, { firstArguments: [, level, name] }: MadeCall): number {
    const isAsked = `${level}/${name}` === option.error && this.#dialled.has(socket);
    return isAsked && socket.peerName === undefined ? E.NOTCONN : 0;
  }

  #dial(socket: OpenFile, owners: Owners): void {
    this.#dialled.add(socket);
    this.#await(socket, owners);
  }

  #await(socket: OpenFile, owners: Owners, sinceMs = this.#timeline.nowMs): Wait {
    const earlier = this.#waits.get(socket);
    if (earlier !== undefined) return earlier;
    const wait = { owners, sinceMs, hasExpired: false };
    this.#waits.set(socket, wait);
    for (const marks of owners) marks.waits.add(wait);
    return wait;
  }

  #endWait(socket: OpenFile): OwnedWait | undefined {
    const wait = this.#waits.get(socket);
    this.#waits.delete(socket);
    if (wait !== undefined) for (const marks of wait.owners) marks.waits.delete(wait);
    return wait;
  }

  #giveUp(socket: OpenFile): void {
    const wait = this.#endWait(socket);
    if (wait !== undefined && this.#timeline.nowMs - wait.sinceMs >= silenceMsMin)
      for (const marks of wait.owners) marks.giveUp(wait, this.#timeline.nowMs);
  }

  #mark(owners: readonly CallMarks[], mark: Mark): void {
    for (const marks of owners) marks.atMs[mark] = this.#timeline.nowMs;
  }
}

/** ppoll(2) takes the address of its timeout, and overwrites that. Without the call `poll`, libraries use it for both. */
function hasTimeout({ tracee }: Thread, number: number, timeout: number): boolean {
  if (timeout === 0 || number !== ppollCall) return timeout !== 0;
  return unlessRefusal(() => tracee.read(timeout, 16))?.some((byte) => byte !== 0) === true;
}

const isConnection = (file: OpenFile): boolean => file instanceof SocketFile && file.kind.type === socketType.stream;

function marksIn<Key extends object>(all: WeakMap<Key, CallMarks>, key: Key): CallMarks {
  const marks = all.get(key) ?? new CallMarks();
  all.set(key, marks);
  return marks;
}
