/*
 * Measures the time that a run loses to other work: the drill's timers are late, or a member waits for a processor.
 * Source: Linux, Documentation/scheduler/sched-stats.rst.
 */
import { existsSync, readdirSync } from "node:fs";
import { readProc, unlessGone } from "../../cluster/process/process-tree.ts";

const tickMs = 20;
const sampleEveryMs = 500;
/** In the file `stat`, the state of a thread that waits for a processor or for the disk. */
const waitingState = /\) [RD] [^)]*$/;

/** What happened between the previous sample and this one. */
export interface LostSample {
  readonly atMs: number;
  /** The delay of each timer. */
  readonly lateMs: readonly number[];
  /** The delay of all timers, and the longest wait of a member. Absent if the waits were not read. */
  readonly lostMs?: number;
}

export class LostTime {
  readonly samples: LostSample[] = [];
  readonly #timer = setInterval(() => this.#tick(), tickMs);
  #pids: (() => readonly number[]) | undefined;
  #sampledMs = performance.now();
  #tickedMs = performance.now();
  #lateMs: number[] = [];
  /** The file `schedstat` of each thread at the last sample, by the thread's directory. */
  #statistics = new Map<string, string>();

  /** Also reads the waits of these processes from now on, which costs time. Does nothing if the system lacks them. */
  observe(pids: () => readonly number[]): void {
    const own = `${process.pid}/task/${process.pid}`;
    // A kernel that keeps no statistics reports zeros.
    if (this.#pids || !existsSync(`/proc/${own}/children`) || !/^[1-9]/.test(readProc(own, "schedstat") ?? "")) return;
    this.#sample();
    this.#pids = pids;
    // The next sample would otherwise include all earlier waits.
    this.#longestWaitMs(pids(), 0);
  }

  /** Ends the measurement. Its samples stay readable. */
  close(): void {
    clearInterval(this.#timer);
    this.#tick();
    this.#sample();
  }

  #tick(): void {
    const nowMs = performance.now();
    this.#lateMs.push(Math.max(0, Math.round(nowMs - this.#tickedMs - tickMs)));
    this.#tickedMs = nowMs;
    if (nowMs - this.#sampledMs >= sampleEveryMs) this.#sample();
  }

  #sample(): void {
    const [atMs, lateMs] = [performance.now(), this.#lateMs.splice(0)];
    const passedMs = atMs - this.#sampledMs;
    this.#sampledMs = atMs;
    const lostMs = this.#pids && lateMs.reduce((sum, ms) => sum + ms, this.#longestWaitMs(this.#pids(), passedMs));
    this.samples.push({ atMs, lateMs, ...(lostMs === undefined ? {} : { lostMs: Math.min(passedMs, lostMs) }) });
  }

  #longestWaitMs(pids: readonly number[], passedMs: number): number {
    const before = this.#statistics;
    this.#statistics = new Map();
    const waitOf = (thread: string): number => {
      const [earlier = "", now] = [before.get(thread), readProc(thread, "schedstat") ?? ""];
      this.#statistics.set(thread, now);
      // The statistics count a wait only after its end, and never a wait for the disk.
      if (now === earlier) return waitingState.test(readProc(thread, "stat") ?? "") ? passedMs : 0;
      return Math.max(0, waitedMsOf(now) - waitedMsOf(earlier));
    };
    return Math.max(0, ...pids.map((pid) => threadsOf(pid).reduce((sum, thread) => sum + waitOf(thread), 0)));
  }
}

const waitedMsOf = (statistics: string): number => Number(statistics.split(" ")[1] ?? 0) / 1e6;

/** The directories of all threads of a process and its descendants. A script may have started the member. */
function threadsOf(pid: number): string[] {
  const own = (unlessGone(() => readdirSync(`/proc/${pid}/task`)) ?? []).map((name) => `${pid}/task/${name}`);
  const children = own.flatMap((thread) => (readProc(thread, "children") ?? "").match(/\d+/g) ?? []);
  return [...own, ...children.map(Number).flatMap(threadsOf)];
}
