/*
 * Measures the memory, the threads and the files of real nodes, so that a runaway one cannot fill this machine. It polls,
 * so a node can overshoot its budget. Without /proc, it sees only the files.
 */

import { lstat, readdir } from "node:fs/promises";
import { totalmem } from "node:os";
import { join, relative } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pageBytes } from "../../../scenarios/disk/pages.ts";
import { type BudgetTerms, drillBudgets, largeBudgets } from "../../../scenarios/plan/budget-limits.ts";
import { Budgets } from "../../../scenarios/run/budget/budgets.ts";
import type { FileSizes } from "../../../scenarios/run/budget/excess.ts";
import { bytesPerMb, type Meter } from "../../../scenarios/run/budget/meter.ts";
import { proportionalMbOf, residentMbOf } from "../../../scenarios/run/budget/process-memory.ts";
import { readProc } from "../../cluster/process/process-tree.ts";
import { unlessMissing } from "./growing-files.ts";

/** What the watch needs of a cluster. */
export interface WatchedNodes {
  readonly names: readonly string[];
  /** Scans for all processes of the node. */
  processesOf(name: string): readonly number[];
  filesOf(name: string): Promise<FileSizes>;
}

/** After a costly measurement it pauses for longer, because the clients run on this thread. */
const pacing = { minMs: 200, maxMs: 2_000, timesCost: 20 };

/** It watches from its creation until `close`. */
export class BudgetWatch {
  readonly budgets: Budgets;
  /** It is aborted at the first excess. */
  readonly exceeded: AbortSignal;
  readonly #nodes: WatchedNodes;
  readonly #closing = new AbortController();
  readonly #polls: Promise<PromiseSettledResult<void>[]>;

  constructor(terms: BudgetTerms, nodes: WatchedNodes) {
    const excess = new AbortController();
    this.exceeded = excess.signal;
    this.budgets = new Budgets({
      defaults: drillBudgets,
      large: {
        ...largeBudgets,
        diskMb: 10_000,
        residentMb: Math.max(drillBudgets.residentMb, Math.floor(totalmem() / 2 / bytesPerMb)),
      },
      nowMs: () => performance.now(),
      onExcess: () => excess.abort(),
    });
    this.budgets.terms = terms;
    this.#nodes = nodes;
    this.#polls = Promise.allSettled([
      this.#poll((it) => this.#measureProcesses(it)),
      this.#poll((it) => this.#measureFiles(it)),
    ]);
  }

  /** All nodes serve. A budget stays large if their start has needed much of it, or if commands are still to come. */
  async endFirstStart(): Promise<void> {
    if (this.budgets.terms.tester !== undefined) return;
    for (const name of this.#nodes.names) {
      this.#measureProcesses(this.budgets.meterOf(name));
      await this.#measureFiles(this.budgets.meterOf(name));
    }
    this.budgets.enlarged = this.budgets.demanded;
  }

  /** @throws the error of a measurement */
  async close(): Promise<void> {
    this.#closing.abort();
    for (const poll of await this.#polls)
      if (poll.status === "rejected" && poll.reason.name !== "AbortError") throw poll.reason;
  }

  async #poll(measure: (meter: Meter) => void | Promise<void>): Promise<void> {
    for (let costMs = 0; !this.exceeded.aborted;) {
      const pauseMs = Math.min(pacing.maxMs, Math.max(pacing.minMs, pacing.timesCost * costMs));
      await pause(pauseMs, undefined, { signal: this.#closing.signal });
      const beganMs = performance.now();
      for (const name of this.#nodes.names) await measure(this.budgets.meterOf(name));
      costMs = performance.now() - beganMs;
    }
  }

  #measureProcesses(meter: Meter): void {
    const pids = this.#nodes.processesOf(meter.node);
    const usesOf = (amountOf: (pid: number) => number) =>
      pids.map((pid) => ({ program: readProc(pid, "comm")?.trim() ?? "", amount: amountOf(pid) }));
    meter.noteProcesses(
      "threads",
      usesOf((pid) => Number(/^Threads:\s+(\d+)/m.exec(readProc(pid, "status") ?? "")?.[1] ?? 0)),
    );
    const boundMb = pids.reduce((sum, pid) => sum + residentMbOf(pid, readProc), 0);
    this.budgets.noteDemand("residentMb", boundMb);
    if (boundMb > this.budgets.memoryShareMb)
      meter.noteProcesses(
        "residentMb",
        usesOf((pid) => proportionalMbOf(pid, readProc)),
      );
    else meter.noteProcesses("residentMb", []);
  }

  async #measureFiles(meter: Meter): Promise<void> {
    const files = await this.#nodes.filesOf(meter.node);
    const totalBytes = files.reduce((sum, [, bytes]) => sum + bytes, 0);
    meter.volumes.set("disk", { usedBytes: () => totalBytes, files: () => files });
    this.budgets.review();
  }
}

/** Lists the files below a real directory, without those that vanish meanwhile. @param shownAs its path in reports */
export async function fileSizesBelow(root: string, shownAs: string): Promise<FileSizes> {
  const [directories, sizes]: [string[], [string, number][]] = [[root], []];
  for (const directory of directories) {
    const names = (await unlessMissing(readdir(directory), hidden)) ?? [];
    const shown = join(shownAs, relative(root, directory));
    for (let from = 0; from < names.length; from += filesAtOnce) {
      const batch = names.slice(from, from + filesAtOnce);
      const found = await Promise.all(batch.map((name) => unlessMissing(lstat(join(directory, name)), hidden)));
      for (const [at, name] of batch.entries()) {
        const status = found[at];
        if (status?.isDirectory()) directories.push(join(directory, name));
        if (status) sizes.push([join(shown, name), Math.max(pageBytes, 512 * status.blocks)]);
      }
    }
  }
  return sizes;
}

/** If the drill awaited each file in turn, a node could create files faster than the drill measures them. */
const filesAtOnce = 200;

/** A server may change its user, and close its directory to that of the drill. */
const hidden = ["ENOENT", "ENOTDIR", "EACCES"];
