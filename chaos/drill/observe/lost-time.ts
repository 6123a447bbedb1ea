/*
 * Measures the time that a run loses to other work: the drill's thread is late, or a member waits for a processor. A member
 * that hangs seldom asks for a processor, and so loses little time even on a busy machine. A limit that is missed with little
 * loss therefore proves a hang. Source: Linux, Documentation/scheduler/sched-stats.rst.
 */
import { existsSync, readdirSync } from "node:fs";
import { readOfProcess, unlessEnded } from "../../cluster/process-group.ts";

const tickMs = 20;
const sampleEveryMs = 500;
/** In the file `stat`, the state of a thread that waits for a processor or for the disk. */
const waitingState = /\) [RD] [^)]*$/;

/** The time that was lost between the previous sample and this one. */
export interface LostSample {
  readonly atMs: number;
  readonly lostMs: number;
}

export class LostTime {
  readonly samples: LostSample[] = [];
  readonly #pids: () => readonly number[];
  readonly #timer: NodeJS.Timeout;
  #sampledMs = performance.now();
  #tickedMs = performance.now();
  /** Total delay of the timer since the last sample. */
  #lateMs = 0;
  /** The file `schedstat` of each thread at the last sample, by the thread's directory. */
  #statistics = new Map<string, string>();

  /** Returns undefined if the system does not report how long threads wait. */
  static open(pids: () => readonly number[]): LostTime | undefined {
    const own = `/proc/${process.pid}/task/${process.pid}`;
    // A kernel that keeps no statistics reports zeros.
    return existsSync(`${own}/children`) && /^[1-9]/.test(readOfProcess(`${own}/schedstat`))
      ? new LostTime(pids)
      : undefined;
  }

  private constructor(pids: () => readonly number[]) {
    this.#pids = pids;
    // The first sample would otherwise include all earlier waits.
    this.#sample();
    this.#timer = setInterval(() => this.#tick(), tickMs);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#tick();
    this.#sample();
  }

  #tick(): void {
    const nowMs = performance.now();
    this.#lateMs += Math.max(0, nowMs - this.#tickedMs - tickMs);
    this.#tickedMs = nowMs;
    if (nowMs - this.#sampledMs >= sampleEveryMs) this.#sample();
  }

  #sample(): void {
    const atMs = performance.now();
    const passedMs = atMs - this.#sampledMs;
    const before = this.#statistics;
    this.#statistics = new Map();
    const waitOf = (thread: string): number => {
      const [earlier = "", now] = [before.get(thread), readOfProcess(`${thread}/schedstat`)];
      this.#statistics.set(thread, now);
      // The statistics count a wait only after its end, and never a wait for the disk.
      if (now === earlier) return waitingState.test(readOfProcess(`${thread}/stat`)) ? passedMs : 0;
      return Math.max(0, waitedMsOf(now) - waitedMsOf(earlier));
    };
    const waitsMs = this.#pids().map((pid) => threadsOf(pid).reduce((sum, thread) => sum + waitOf(thread), 0));
    this.samples.push({ atMs, lostMs: Math.min(passedMs, this.#lateMs + Math.max(0, ...waitsMs)) });
    this.#sampledMs = atMs;
    this.#lateMs = 0;
  }
}

const waitedMsOf = (statistics: string): number => Number(statistics.split(" ")[1] ?? 0) / 1e6;

/** Returns the most time that any period of this length has lost. A sample counts completely if it ends in the period. */
export function mostLostMs(samples: readonly LostSample[], periodMs: number): number {
  const lostBefore = ({ atMs: endMs }: LostSample): number =>
    samples.reduce((sum, { atMs, lostMs }) => (atMs <= endMs && atMs > endMs - periodMs ? sum + lostMs : sum), 0);
  return Math.max(0, ...samples.map(lostBefore));
}

/** The directories of all threads of a process and its descendants. A script may have started the member. */
function threadsOf(pid: number): string[] {
  const directory = `/proc/${pid}/task`;
  const own = unlessEnded(() => readdirSync(directory), []).map((name) => `${directory}/${name}`);
  const children = own.flatMap((thread) => readOfProcess(`${thread}/children`).match(/\d+/g) ?? []);
  return [...own, ...children.map(Number).flatMap(threadsOf)];
}
