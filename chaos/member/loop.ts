/*
 * The event loop of a real member. Inputs arrive from clock, network, disk and clients. All inputs of one turn of
 * Node's event loop form one step, and its outputs are carried out in order before the next step. The backend is
 * committed between steps, never inside one.
 */

import {
  type Input,
  type MemberEvent,
  type Output,
  type PeerMessage,
  type StopCause,
  unreachable,
  type WriteId,
} from "../../core/index.ts";
import { messageOf, stackOf } from "../../core/text.ts";
import type { LmdbBackend } from "./backend.ts";
import type { CallBridge } from "./calls/call-bridge.ts";
import type { Passwords } from "./calls/passwords.ts";
import type { MemberClock, Ticking } from "./clock.ts";
import type { DiskReserve } from "./disk/disk-reserve.ts";
import type { FaultPoints } from "./disk/fault-points.ts";
import type { LogDisk } from "./disk.ts";
import type { PeerNetwork } from "./network.ts";
import { BackendError } from "./start-error.ts";

type WithoutTime<Type> = Type extends unknown ? Omit<Type, "nowMs"> : never;
export type UntimedInput = WithoutTime<Input>;

/** The part of a member that the loop needs. */
export interface Steppable {
  stepAll(inputs: readonly Input[]): readonly Output[];
  /** Whether a step without inputs would continue work. */
  readonly hasPostponed: boolean;
}

export interface LoopOptions {
  readonly clock: Pick<MemberClock, "nowMs" | "startTicks">;
  readonly tickMs: number;
  readonly commitMs: number;
  /** Commits the backend immediately when so many writes are pending. */
  readonly commitWrites: number;
  readonly backend: LmdbBackend;
  readonly disk: Pick<LogDisk, "write">;
  readonly reserve: Pick<DiskReserve, "explains" | "noteFailedCommit" | "beforeGrowth" | "isFull" | "checkSpace">;
  readonly network: Pick<PeerNetwork, "send" | "delivering">;
  readonly callBridge: Pick<CallBridge, "reply" | "streamReply" | "streamEnded">;
  readonly passwords: Pick<Passwords, "hash" | "check">;
  readonly points?: Pick<FaultPoints, "slowSyncMs">;
  readonly onEvent: (event: MemberEvent) => void;
  readonly onSent?: (message: PeerMessage) => void;
  /** The member cannot continue. Called at most once; no step follows. */
  readonly onStop: (reason: StopReason) => void;
  /** Other members know a later incarnation of this member. Called at most once; no step follows. */
  readonly onLaterIncarnation: (incarnation: number) => void;
  readonly onCommit?: (durationMs: number) => void;
  /** Called at the start of each step. */
  readonly onStep?: (nowMs: number, inputs: readonly Input[]) => void;
  /** Called after each step, with the time of its start. */
  readonly onStepped?: (startedMs: number) => void;
  /** Called after each step with a tick. */
  readonly onTicked?: (nowMs: number) => void;
}

/**
 * `disk`: a disk failed, so nothing can be acknowledged. `listener`: a port failed. `invariant`: the core found an
 * inconsistency.
 */
export interface StopReason {
  readonly kind: "disk" | "listener" | "invariant" | "divergedUnrecorded" | StopCause;
  readonly text: string;
}

export class Loop {
  readonly #options: LoopOptions;
  readonly #member: Steppable;
  /** Inputs for the next step. */
  #waiting: UntimedInput[] = [];
  #scheduled = false;
  #stopped = false;
  #ticking: Ticking | undefined;
  #commitTimer: NodeJS.Timeout | undefined;
  /** Backend syncs that wait for disk space. There is at most one of each kind. */
  #delayedSyncs: WriteId[] = [];

  constructor(member: Steppable, options: LoopOptions) {
    this.#member = member;
    this.#options = options;
  }

  /** Carries out the outputs of the start, then starts ticks and commits. */
  start(outputs: readonly Output[]): void {
    this.#guarded(() => this.#carryOut(outputs));
    const { clock, tickMs, network } = this.#options;
    this.#ticking = clock.startTicks(tickMs, () => this.step({ type: "tick", delivering: network.delivering() }));
    this.#commitTimer = setInterval(() => this.commitNow(), this.#options.commitMs);
    if (this.#member.hasPostponed) this.#schedule();
  }

  /** Stops ticks and commits. Further inputs are ignored. */
  stop(): void {
    this.#stopped = true;
    this.#ticking?.stop();
    clearInterval(this.#commitTimer);
  }

  /**
   * Takes over an input, and later adds the time to it. The step runs at the end of the current turn, after all readable
   * sockets have been read.
   */
  step(input: UntimedInput): void {
    if (this.#stopped) return;
    // A chunk that cannot be written would stop the member. The leader sends a lost one again.
    const isChunk = input.type === "peerMessage" && input.message.type === "snapshotChunk";
    if (isChunk && !this.#options.reserve.checkSpace()) return;
    this.#waiting.push(input);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#guarded(() => this.#stepWaiting());
    });
  }

  /** Outputs may cause further inputs, which are processed immediately. */
  #stepWaiting(): void {
    const { nowMs } = this.#options.clock;
    do {
      if (this.#stopped) return;
      const atMs = nowMs();
      const inputs = this.#waiting.map((input) => Object.assign(input, { nowMs: atMs }));
      this.#waiting = [];
      this.#options.onStep?.(atMs, inputs);
      const outputs = this.#member.stepAll(inputs);
      this.#options.onStepped?.(atMs);
      if (inputs.some(({ type }) => type === "tick")) this.#options.onTicked?.(atMs);
      this.#carryOut(outputs);
      if (this.#options.backend.pendingWrites >= this.#options.commitWrites) this.#commit();
    } while (this.#waiting.length > 0);
    // Deferred to the next turn, so that sockets are read first and their inputs join that step.
    if (this.#member.hasPostponed) this.#schedule();
  }

  /** Commits the backend without waiting for the timer. Call it between two steps. */
  commitNow(): void {
    this.#guarded(() => this.#commit());
  }

  /**
   * Repeats a commit that failed because the disk was full.
   *
   * @returns false if it failed again
   */
  retryCommit(): boolean {
    let isDone = false;
    this.#guarded(() => {
      isDone = this.#tryCommit();
      if (!isDone) return;
      for (const writeId of this.#delayedSyncs.splice(0)) this.#waiting.push({ type: "backendSynced", writeId });
      this.#stepWaiting();
    });
    return isDone;
  }

  /** Stops the loop after a failure. Nothing may be acknowledged any more. */
  fail(reason: StopReason): void {
    if (this.#stopped) return;
    this.stop();
    this.#options.onStop(reason);
  }

  #guarded(body: () => void): void {
    if (this.#stopped) return;
    try {
      body();
    } catch (error) {
      const world = error instanceof CommitFailure || error instanceof BackendError;
      this.fail({ kind: world ? "disk" : "invariant", text: stackOf(error) });
    }
  }

  #carryOut(outputs: readonly Output[]): void {
    const { network, disk, callBridge, passwords } = this.#options;
    for (const output of outputs) {
      switch (output.type) {
        case "sendMessage":
          network.send(output.message);
          this.#options.onSent?.(output.message);
          break;
        case "writeLog":
          disk.write(output.writeId, output.operations, output.sync);
          break;
        case "syncBackend": {
          const { writeId } = output;
          if (this.#commit()) this.#waiting.push({ type: "backendSynced", writeId });
          else this.#delayedSyncs.push(writeId);
          break;
        }
        case "reply":
          callBridge.reply(output.requestId, output.reply);
          break;
        case "streamReply":
          callBridge.streamReply(output.streamId, output.reply);
          break;
        case "streamEnded":
          callBridge.streamEnded(output.streamId, output.refusal);
          break;
        case "hashPassword":
          passwords.hash(output.requestId, output.password);
          break;
        case "checkPassword":
          passwords.check(output.requestId, output.password, output.hash);
          break;
        case "event":
          this.#options.onEvent(output.event);
          break;
        case "staleIncarnation":
          this.stop();
          this.#options.onLaterIncarnation(output.incarnation);
          return;
        case "stop":
          this.fail({ kind: output.cause, text: output.reason });
          return;
        default:
          unreachable(output);
      }
    }
  }

  /** Returns false if the disk is full. The writes stay in memory and in the log. */
  #commit(): boolean {
    return !this.#options.reserve.isFull && this.#tryCommit();
  }

  #tryCommit(): boolean {
    const { backend, reserve, points, onCommit } = this.#options;
    if (backend.pendingWrites === 0) return true;
    const startedMs = performance.now();
    try {
      reserve.beforeGrowth(1);
      backend.commit();
      stall(points?.slowSyncMs ?? 0);
    } catch (error) {
      if (!reserve.explains(error)) {
        throw new CommitFailure(`the backend could not be committed: ${messageOf(error)}`);
      }
      reserve.noteFailedCommit();
      return false;
    }
    onCommit?.(performance.now() - startedMs);
    return true;
  }
}

/** Blocks the process, like a commit on a slow disk. */
function stall(ms: number): void {
  if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

class CommitFailure extends Error {
  override readonly name = "CommitFailure";
}
