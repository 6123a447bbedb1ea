/*
 * Keeps frozen copies of programs within a bound on their number and their memory. They are traced, so Linux kills them
 * when their thread of the supervisor ends, also after SIGKILL.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { threadId } from "node:worker_threads";
import { unlessFailsWith } from "../../../reports/host/paths.ts";
import { cText } from "../bytes.ts";
import { supervisor } from "../ptrace/supervisor.ts";
import type { FrozenCopy, RealProgram } from "./real-program.ts";
import type { Step } from "./tree.ts";

interface Kept {
  readonly copy: FrozenCopy;
  /** The real time that leads to it from the copy before it. */
  readonly savedMs: number;
  /** The sum over all copies is never less than the memory that they hold. */
  sizeMb: number;
  lastRun: number;
}

const copiesMax = 96;
/** What Linux needs for a process and its page tables. */
const overheadMb = 0.3;
/** When the copies exceed the first share of a bound, they are reduced to the second. */
const crowded = { from: 0.85, to: 0.65 };
const setName = 15;

/** As ps(1) shows the copies of that thread. */
const nameOf = (ofThread: number): string => `faultline-${ofThread}`;

/** One for each tree. */
export class Copies {
  readonly #sizeMbMax: number;
  readonly #kept = new Map<Step, Kept>();
  #run = 0;
  #hasRefused = false;

  constructor(sizeMbMax: number) {
    this.#sizeMbMax = sizeMbMax;
  }

  has(step: Step): boolean {
    return this.#kept.has(step);
  }

  use(step: Step): FrozenCopy | undefined {
    const kept = this.#kept.get(step);
    if (kept !== undefined) kept.lastRun = this.#run;
    return kept?.copy;
  }

  /** Freezes the program if there is room for all its pages, which it may change afterwards. */
  offer(step: Step, program: RealProgram, cost: Pick<Kept, "savedMs" | "sizeMb">): void {
    const sizeMb = cost.sizeMb + overheadMb;
    if (this.#kept.size >= copiesMax || this.#sizeMb() + sizeMb > this.#sizeMbMax) {
      this.#hasRefused ||= sizeMb <= this.#sizeMbMax;
      return;
    }
    const copy = program.freeze();
    this.#kept.set(step, { copy, savedMs: cost.savedMs, sizeMb, lastRun: this.#run });
    copy.tracee.call("prctl", setName, copy.tracee.share(cText(nameOf(threadId))));
  }

  /** Makes room. Between two runs, the copies share their pages only with each other, so their shares add up exactly. */
  afterRun(): void {
    this.#run += 1;
    if (!this.#hasRefused && !this.#exceeds(crowded.from)) return;
    this.#hasRefused = false;
    this.#measure();
    if (!this.#exceeds(crowded.to)) return;
    const worthOf = ({ savedMs, sizeMb, lastRun }: Kept): number =>
      savedMs / (sizeMb + this.#sizeMbMax / copiesMax) / (this.#run - lastRun);
    for (const [step] of [...this.#kept].sort(([, one], [, other]) => worthOf(one) - worthOf(other)))
      if (this.#exceeds(crowded.to)) this.#remove(step);
    this.#measure();
  }

  clear(): void {
    for (const step of this.#kept.keys()) this.#remove(step);
  }

  #exceeds(share: number): boolean {
    return this.#kept.size > share * copiesMax || this.#sizeMb() > share * this.#sizeMbMax;
  }

  #sizeMb(): number {
    return [...this.#kept.values()].reduce((sum, { sizeMb }) => sum + sizeMb, 0);
  }

  #measure(): void {
    for (const kept of this.#kept.values()) kept.sizeMb = kept.copy.tracee.proportionalMb() + overheadMb;
  }

  #remove(step: Step): void {
    const tracee = this.#kept.get(step)?.copy.tracee;
    tracee?.kill([tracee]);
    this.#kept.delete(step);
  }
}

/** Waits for the copies of worker threads that have ended. They would stay as zombies, because Node does not know them. */
export function reapCopiesOf(threadIds: readonly number[]): void {
  if (!existsSync("/proc/self/stat")) return;
  const names = threadIds.map(nameOf);
  for (const id of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    const stat = unlessFailsWith(["ENOENT", "ESRCH", "EACCES", "EPERM"], () =>
      readFileSync(`/proc/${id}/stat`, "latin1"),
    );
    const [, name = "", parentId] = /\((.*)\) \S (\d+)/.exec(stat ?? "") ?? [];
    if (names.includes(name) && Number(parentId) === process.pid) supervisor().reap(Number(id));
  }
}
