/*
 * The search of a folder, as its campaign sees it. A run without faults lists the points, which then get their faults.
 */

import { assert } from "../../core/index.ts";
import type { StageProgress } from "../../reports/campaign/world.ts";
import { amountText, countText, durationText } from "../../reports/host/html.ts";
import type { TriedPoints } from "../../scenarios/verdict/account.ts";
import { keptFolder } from "../targets/folder/subject.ts";
import { CrashSearch, crashEffort } from "./folder/crash-search.ts";
import { FolderRuns, type PointSearchOptions, type Runs } from "./folder/folder-runs.ts";
import { Pace } from "./folder/pace.ts";
import { ServiceSearch, serviceEffort } from "./folder/service-search.ts";

const hourMs = 3_600_000;

const roughText = (ms: number): string =>
  ms < 2 * hourMs ? durationText(ms) : amountText(Math.round(ms / hourMs), "hour");

/** Chooses and makes the runs of one command. */
export class PointSearch {
  readonly #runs: FolderRuns;
  readonly #search: CrashSearch | ServiceSearch;
  /** Rounds follow the points until the caller ends the search. */
  readonly #isEndless: boolean;
  readonly #pace = new Pace();

  constructor(options: PointSearchOptions) {
    assert(options.guest.kind === "folder", "only a folder has points");
    const folder = keptFolder(options.guest.folder);
    const isAlone = folder.services.length === 0;
    this.#runs = new FolderRuns(options, folder, isAlone ? crashEffort : serviceEffort);
    this.#search = isAlone ? new CrashSearch(this.#runs) : new ServiceSearch(this.#runs);
    this.#isEndless = options.hasBudget && !isAlone;
  }

  /** The points so far, for each kind of fault. */
  get tried(): readonly TriedPoints[] {
    return this.#runs.extent.tried;
  }

  /** Undefined until a run has listed the points. */
  get progress(): StageProgress | undefined {
    const { left, efforts } = this.#runs.extent;
    const sumOf = (field: "runs" | "total"): number => this.tried.reduce((sum, row) => sum + row[field], 0);
    if (sumOf("total") === 0) return undefined;
    const all = amountText(sumOf("total"), "point");
    this.#pace.note({ atMs: performance.now(), spent: efforts.spent });
    const { msPerEffort } = this.#pace;
    const msOf = (effort: number): number => (msPerEffort === undefined ? Infinity : effort * msPerEffort);
    const isSample = msPerEffort !== undefined && efforts.untried > 2 * left;
    const states = this.tried.some((row) => row.states) ? ", with the states that power losses can leave there," : "";
    return {
      // Runs with faults reveal further points, such as those of a recovery.
      done: `${countText(sumOf("runs"))} of ${all} known so far`,
      leftMs: this.#isEndless ? Infinity : msOf(efforts.planned),
      ...(isSample && {
        notice: `the ${all} that are known so far${states} would take about ${roughText(msOf(efforts.spent + efforts.untried))} at the present pace, so this search may try only a sample; --exhaustive tries all`,
      }),
    };
  }

  /** A run has a violation that is not accepted. Each run of a suite is costly, and its user has something to repair now. */
  noteFinding(): void {
    if (this.#runs.folder.isSuite) this.#runs.extent.leaveAtMost(serviceEffort);
  }

  /** Yields the runs that count. The caller leaves the loop when its budget is spent. */
  runs(): Runs {
    return this.#search.runs();
  }
}
