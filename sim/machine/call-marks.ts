/*
 * When the calls of a thread, or of a group of threads, last had each result that can explain an error. Nothing in a run
 * depends on these marks, so they change no digest.
 */
import type { CallAges } from "../../scenarios/run/excuses/evidence.ts";

/** `CallAges` explains them. */
export type Mark = "failure" | "silence" | "answer" | "socketEnd" | "pipeEnd" | "fileEnd";

/** A peer owes an answer. `WaitAges` explains the fields. */
export interface Wait {
  readonly sinceMs: number;
  hasExpired: boolean;
}

/** Its times are those of the timeline. */
export class CallMarks {
  usesSockets = false;
  isCaller = false;
  readonly waits = new Set<Wait>();
  #givenUp: Wait | undefined;
  readonly atMs: Record<Mark, number> = {
    failure: -Infinity,
    silence: -Infinity,
    answer: -Infinity,
    socketEnd: -Infinity,
    pipeEnd: -Infinity,
    fileEnd: -Infinity,
  };

  giveUp(wait: Wait, nowMs: number): void {
    this.atMs.silence = nowMs;
    this.#givenUp = laterOf(this.#givenUp, wait);
  }

  agesAt(nowMs: number): CallAges {
    const { usesSockets, isCaller, waits, atMs } = this;
    const wait = [...waits].reduce(laterOf, this.#givenUp);
    return {
      usesSockets,
      isCaller,
      failureAgeMs: nowMs - atMs.failure,
      silenceAgeMs: waits.size > 0 ? 0 : nowMs - atMs.silence,
      wait: wait && { ageMs: nowMs - wait.sinceMs, hasExpired: wait.hasExpired },
      answerAgeMs: nowMs - atMs.answer,
      socketEndAgeMs: nowMs - atMs.socketEnd,
      pipeEndAgeMs: nowMs - atMs.pipeEnd,
      fileEndAgeMs: nowMs - atMs.fileEnd,
    };
  }
}

const laterOf = (a: Wait | undefined, b: Wait): Wait | undefined => (a && a.sinceMs > b.sinceMs ? a : b);
