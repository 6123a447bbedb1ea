/*
 * The virtual time of one run of `faultline run`. It passes only while the run waits for a condition.
 *
 * A shell command runs in real time. Virtual time then passes either while the command waits for a reply, so that the
 * same calls give the same run, or at the pace of real time, so that the command can wait for the program.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Later } from "../../../../scenarios/later.ts";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { HostError, RunStopped } from "../../../../scenarios/targets/client/run-errors.ts";
import { advance } from "../../../machine/watchdog.ts";
import type { Stage } from "./stage.ts";

const lookEveryMs = 2;
/** A busy program runs slower than real time and never catches up. The shell command is served after this real time. */
const portionMs = 20;

export class VirtualRunTime {
  readonly #stage: Stage;
  /** While a shell command runs: whether virtual time goes on in the portion that began at that real time. */
  #passes: ((sinceMs: number) => boolean) | undefined;
  /** No event may run after it, because a process was interrupted. */
  #failure: { readonly error: unknown } | undefined;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Rounds up, so that a coarse clock has reached the time. */
  readonly later: Later = (delayMs, work) => this.#stage.guests.timeline.later(Math.ceil(delayMs), work);

  /** Each event is followed by a look at the condition. */
  wake(): void {}

  /** The timers end with the stage. */
  close(): void {}

  /** @throws HostError, or RunStopped, also if a program never yields */
  async until(isOver: () => boolean, timeoutMs: number): Promise<void> {
    let isLate = false;
    const realEndMs = performance.now() + timeoutMs;
    if (Number.isFinite(timeoutMs)) {
      this.later(timeoutMs, () => {
        isLate = true;
      });
    }
    const goesOn = (): boolean => !isLate && !isOver();
    while (goesOn()) {
      const sinceMs = performance.now();
      this.#runWhile(() => goesOn() && (this.#passes?.(sinceMs) ?? true));
      if (this.#passes === undefined) continue;
      if (performance.now() >= realEndMs) return;
      await sleep(lookEveryMs);
    }
  }

  /** Returns the transport of a shell command that starts now, and the function to call at its end. */
  admit(transport: Transport, pace: "calls" | "real"): { readonly transport: Transport; readonly leave: () => void } {
    const { cluster } = this.#stage;
    const leadMs = cluster.nowMs() - performance.now();
    const unanswered = new Set<unknown>();
    const followsRealTime = (sinceMs: number): boolean =>
      cluster.nowMs() < sinceMs + leadMs && performance.now() < sinceMs + portionMs;
    this.#passes = pace === "calls" ? () => unanswered.size > 0 : followsRealTime;
    const counted: Transport = (head, listener) => {
      const call = transport(head, {
        message(bytes, taken) {
          // The status of a unary call arrives in the same event.
          unanswered.delete(call);
          listener.message(bytes, taken);
        },
        end(status) {
          unanswered.delete(call);
          listener.end(status);
        },
      });
      const send = (bytes: Uint8Array): void => {
        unanswered.add(call);
        call.send(bytes);
      };
      const cancel = (reason: string): void => {
        unanswered.delete(call);
        call.cancel(reason);
      };
      return { send, cancel, halfClose: call.halfClose };
    };
    const leave = (): void => {
      this.#passes = undefined;
    };
    return { transport: counted, leave };
  }

  #runWhile(condition: () => boolean): void {
    const stage = this.#stage;
    const step = (): boolean => {
      if (stage.stop !== undefined || !condition()) return false;
      try {
        stage.step()?.();
      } catch (error) {
        // The watchdog would describe it only in words, which do not tell whose failure it is.
        if (!(error instanceof HostError)) throw error;
        this.#failure = { error };
      }
      return this.#failure === undefined;
    };
    let isInMember = false;
    const interrupted = (): string | undefined => {
      const guest = stage.guests.interrupted();
      isInMember = guest === undefined;
      return guest ?? stage.cluster.interrupted();
    };
    const obstacle = this.#failure === undefined && condition() ? advance({ step, interrupted }) : undefined;
    if (obstacle !== undefined)
      this.#failure ??= { error: isInMember ? new HostError(obstacle) : new RunStopped(obstacle) };
    if (this.#failure !== undefined) throw this.#failure.error;
    const { stop } = stage;
    if (stop !== undefined) throw stop;
  }
}
