/*
 * Counts the runs of each scope, and the runs that reach each coverage point.
 */
import { coveragePoints } from "../../core/index.ts";
import { assertionMeaning, type Coverage } from "../../reports/explain/campaign/coverage.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { scopeNames } from "../../scenarios/plan/step-plan.ts";
import { arePointsRecorded, pointNames } from "./guided/points.ts";
import type { FinishedTask } from "./pool.ts";

export class CoverageCounter {
  readonly #scopes = scopeNames.map((name) => ({ name, runs: 0, wallMs: 0 }));
  readonly #limits = new Map<string, Coverage["limits"][number]>();
  readonly #points = Object.entries(coveragePoints).map(([name, meaning]) => ({ name, meaning, runs: 0 }));
  readonly #scenarios: readonly { readonly name: string; runs: number; missed: readonly string[] }[];
  /** The runs that have met each assertion of a Go server. */
  readonly #assertions = new Map<string, number>();
  readonly #files = new Map<string, string>();
  readonly #hasPoints: boolean;

  /** @param hasPoints false if the members are not Faultline's core */
  constructor(scenarios: readonly Scenario[], hasPoints = true) {
    this.#hasPoints = hasPoints && arePointsRecorded;
    this.#scenarios = scenarios.map(({ name, reaches = [] }) => ({ name, runs: 0, missed: reaches }));
  }

  get coverage(): Coverage {
    const scopes = this.#scopes.filter(({ runs }) => runs > 0);
    const limits = [...this.#limits.values()];
    const files = this.#files.size > 0 && { files: Object.fromEntries(this.#files) };
    const counts = { ...files, scopes, limits };
    const asserted = [...this.#assertions].map(([name, runs]) => ({
      name,
      meaning: assertionMeaning,
      runs,
    }));
    if (!this.#hasPoints) return { ...counts, points: asserted, scenarios: [] };
    return { ...counts, points: this.#points, scenarios: this.#scenarios.filter(({ runs }) => runs > 0) };
  }

  /** Takes only the files of a run that does not count. */
  addFiles({ projectFiles = [] }: FinishedTask["result"]): void {
    for (const { name, hash } of projectFiles) this.#files.set(name, hash);
  }

  add({ task, result, reached: { points }, feedback }: FinishedTask): void {
    for (const name of feedback?.points ?? []) this.#assertions.set(name, (this.#assertions.get(name) ?? 0) + 1);
    this.addFiles(result);
    const scope = this.#scopes.find(({ name }) => name === task.scope);
    if (scope !== undefined) {
      scope.runs += 1;
      scope.wallMs += result.wallMs;
    }
    const limit = result.limit?.replace(/\bn\d+\b/g, "nX");
    if (limit !== undefined) {
      const runs = (this.#limits.get(limit)?.runs ?? 0) + 1;
      this.#limits.set(limit, { name: limit, runs, ...(result.blocked && { blocked: true }) });
    }
    for (const number of points) {
      const point = this.#points[number];
      if (point !== undefined) point.runs += 1;
    }
    const scenario = this.#scenarios.find(({ name }) => name === task.scenario);
    if (scenario === undefined) return;
    scenario.runs += 1;
    scenario.missed = scenario.missed.filter((name) => !points.includes(pointNames.indexOf(name)));
  }
}
