/*
 * When the calls of a thread, or of a group of threads, last had each result that can explain an error. Nothing in a run
 * depends on these marks, so they change no digest.
 */
import type { CallAges } from "../../../scenarios/drive/excuses/evidence.ts";

/** `CallAges` explains them. */
export type Mark = "failure" | "silence" | "answer" | "socketEnd" | "fileEnd";

/** Its times are those of the timeline. */
export class CallMarks {
  usesSockets = false;
  isCaller = false;
  /** The number of sockets on which it awaits an answer. */
  waits = 0;
  readonly atMs: Record<Mark, number> = {
    failure: -Infinity,
    silence: -Infinity,
    answer: -Infinity,
    socketEnd: -Infinity,
    fileEnd: -Infinity,
  };

  agesAt(nowMs: number): CallAges {
    const { usesSockets, isCaller, waits, atMs } = this;
    return {
      usesSockets,
      isCaller,
      failureAgeMs: nowMs - atMs.failure,
      silenceAgeMs: waits > 0 ? 0 : nowMs - atMs.silence,
      answerAgeMs: nowMs - atMs.answer,
      socketEndAgeMs: nowMs - atMs.socketEnd,
      fileEndAgeMs: nowMs - atMs.fileEnd,
    };
  }
}
