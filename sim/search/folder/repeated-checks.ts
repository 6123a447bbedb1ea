/*
 * A fault in the recovery interrupts the checks, and a failed sync has them run with and without its cache. Both are fair
 * only to checks that can run twice.
 */

import type { Plan } from "../../../scenarios/plan/plan.ts";
import { isExcepted } from "../../../scenarios/targets/folder/except.ts";
import { commandsOf, testMachine } from "../../../scenarios/targets/folder/folder.ts";
import { withCommands } from "../../../scenarios/targets/folder/search/plans.ts";
import { type FolderRuns, type Origin, pointsOf, type Runs } from "./folder-runs.ts";

const atLastPoint = { node: testMachine, point: Number.MAX_SAFE_INTEGER } as const;

/** What each obstacle leaves untested. */
const gaps = {
  consumesData: {
    name: "recovery",
    reason: "the checks remove data, and fail when they run again; if your program removes it, that is a bug",
  },
  leftovers: {
    name: "restart on the cache of a failed sync",
    reason: "the checks fail when they run again; let them clean up first",
  },
};

/** One for each seed. */
export class RepeatedChecks {
  /** Why a second run of the checks fails without any crash. */
  obstacle: keyof typeof gaps | undefined;
  readonly #runs: FolderRuns;
  #mayInterrupt: boolean | undefined;

  constructor(runs: FolderRuns) {
    this.#runs = runs;
  }

  /** Runs the checks twice on the files that the drivers leave, unless they only read. */
  async learn({ plan, finished }: Origin): Promise<void> {
    const points = pointsOf(finished, "recovery");
    const hasEffect = points.some(({ call, followsNote }) => call !== "end" || followsNote);
    if (!hasEffect || this.obstacle !== undefined || isExcepted(this.#runs.folder, "recovery")) return;
    const shortCut = this.#runs.options.takesShortCuts ? finished.feedback?.survey?.lastState : undefined;
    const pointFaults = [{ by: "failedSync", during: "drivers", keepsCache: true, ...atLastPoint } as const];
    const twice = await this.#runs.one(withCommands(plan, { pointFaults }), shortCut && { shortCut });
    if (twice?.result.verdict !== "violated") return;
    // One of several checks may destroy the data. If it writes, or spares a part, it may contain a broken recovery.
    const changes = points.filter(({ subject }) => subject.includes("/data/"));
    const onlyRemoves = changes.every(({ call, sizeBytes }) => call === "remove" || sizeBytes === 0);
    const removed = new Set(changes.map(({ subject }) => subject));
    const removesAll = finished.feedback?.survey?.footprint?.every(
      ({ path, ranges }) => ranges.length === 0 || !path.startsWith("/data/") || removed.has(path),
    );
    const hasSeveral = commandsOf(this.#runs.folder, "eventually", "anytime").length > 1;
    this.obstacle = hasSeveral && removed.size > 0 && onlyRemoves && removesAll ? "consumesData" : "leftovers";
    this.#runs.untested.push({ kind: "fault", ...gaps[this.obstacle], isLasting: true });
  }

  /** Reports one failure for checks that cannot run twice, in place of one for each point. */
  async *mayInterrupt(plan: Plan): Runs<boolean> {
    if (this.#mayInterrupt === undefined) {
      const pointFaults = [{ by: "kill", during: "recovery", ...atLastPoint } as const];
      const twice = await this.#runs.one(withCommands(plan, { pointFaults }));
      this.#mayInterrupt = twice?.result.verdict === "holds";
      if (!this.#mayInterrupt && twice !== undefined) yield twice;
    }
    return this.#mayInterrupt;
  }
}
