/*
 * Lets the runs of one thread share the work of their programs. The state of an address space follows from its inputs
 * since its launch, so a program that gets known inputs needs no process. The simulated kernel runs as usual.
 */
import { statSync } from "node:fs";
import type { Launcher } from "../ptrace/tracee.ts";
import { Copies } from "./copies.ts";
import { Program, type RunContext } from "./program.ts";
import { RememberedTracee } from "./remembered-tracee.ts";
import { root, Tree } from "./tree.ts";

/** "recorded": real processes give all answers, which enter the tree. "remembered": the tree gives those that it has. */
export type ProgramUse = "recorded" | "remembered";

/** Together with the index of the tree, they stay below 400 MB. */
const usualBounds = { treeMb: 110, copiesMb: 250 };
/** A full tree still answers. It is cleared only after so many runs, or a large system would do nothing but fill it. */
const fullRunsMax = 64;

/** It serves one run at a time. Its processes end with `clear`, or with the thread. */
export class RememberedPrograms {
  readonly #tree: Tree;
  readonly #copies: Copies;
  #fullRuns = 0;

  constructor({ treeMb, copiesMb } = usualBounds) {
    this.#tree = new Tree(treeMb * 2 ** 20);
    this.#copies = new Copies(copiesMb);
  }

  /**
   * @param run must start its programs with that launcher
   * @returns also the number of answers that no real process has given in this run
   * @throws RecallFailure, and then has forgotten everything
   */
  async serve<Value>(use: ProgramUse, run: (launch: Launcher) => Value | Promise<Value>) {
    if (this.#tree.isFull && ++this.#fullRuns > fullRunsMax) this.clear();
    const context = this.#contextFor(use);
    try {
      const value = await run((name) => RememberedTracee.launch(new Program(context, name)));
      if (context.failure !== undefined) throw context.failure;
      this.#copies.afterRun();
      return { value, recalled: context.recalled, changedFile: context.changedFile };
    } catch (error) {
      for (const program of context.live) program.end();
      this.clear();
      throw context.failure ?? error;
    }
  }

  clear(): void {
    this.#copies.clear();
    this.#tree.clear();
    this.#fullRuns = 0;
  }

  #contextFor(use: ProgramUse): RunContext {
    const versions = new Map<string, string>();
    return {
      tree: this.#tree,
      copies: this.#copies,
      onlyRecords: use === "recorded" || this.#tree.isLeaf(root),
      live: new Set(),
      recalled: 0,
      failure: undefined,
      versionOf(path) {
        const version = versions.get(path) ?? versionOf(path);
        versions.set(path, version);
        return version;
      },
      changedFile: () => [...versions].find(([path, version]) => versionOf(path) !== version)?.[0],
    };
  }
}

function versionOf(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? "missing" : `${stats.dev} ${stats.ino} ${stats.size} ${stats.ctimeMs}`;
}
