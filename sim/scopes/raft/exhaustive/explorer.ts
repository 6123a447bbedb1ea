/*
 * Explores all states breadth first, each once, so that it reaches a broken rule by a shortest path. It works in
 * slices, so that its caller can stop it, report progress and check the time.
 *
 * An expanded state is kept as a hash, its predecessor and the step between them. Only the states of the current and
 * the next depth are kept completely.
 */

import type { SmallScenario } from "../../../../scenarios/catalog/small/small-scenario.ts";
import type { BrokenRule } from "../../../../scenarios/check/verdict.ts";
import type { Code } from "./choices.ts";
import { SmallCluster } from "./cluster.ts";
import type { Row } from "./in-flight-messages.ts";
import { doubled } from "./numbering.ts";
import { collisionProbability, Visited } from "./visited.ts";

export interface Bounds {
  /** Maximum number of states. */
  readonly statesMax: number;
  /** Maximum length of a path; undefined: no limit. */
  readonly depthMax: number | undefined;
}

/** "exhausted": all states within the scenario's budgets were explored. "states" and "depth": a limit was reached. */
export type Ending = "exhausted" | "violated" | "states" | "depth";

export interface Violation extends BrokenRule {
  /** The steps from the start; the last one broke the rule. */
  readonly path: readonly Code[];
}

export class Explorer {
  readonly cluster: SmallCluster;
  readonly #bounds: Bounds;
  readonly #visited = new Visited();
  /** By state, in the order of discovery: its predecessor, and the step from there. */
  #parents = new Int32Array(1 << 12);
  #steps = new Int32Array(1 << 12);
  #level = new Level();
  #nextLevel = new Level();
  /** Number of the first state of the current depth. */
  #firstOfLevel = 0;
  #expandedOfLevel = 0;
  /** All paths of this length were tried. */
  depth = 0;
  /** Number of steps that led to a state, including known states. */
  transitions = 0;
  ending: Ending | undefined;
  violation: Violation | undefined;

  constructor(scenario: SmallScenario, bounds: Bounds) {
    this.cluster = new SmallCluster(scenario);
    this.#bounds = bounds;
    const start = this.cluster.start();
    this.cluster.fingerprint.compute(start);
    this.#visited.add(this.cluster.fingerprint);
    this.#level.push(start);
    this.#parents[0] = -1;
  }

  /** Number of states found; states that differ only in the names of members count once. */
  get states(): number {
    return this.#visited.count;
  }
  /** Number of states found but not expanded. */
  get waiting(): number {
    return this.#level.count - this.#expandedOfLevel + this.#nextLevel.count;
  }
  /** See {@link collisionProbability}. */
  get collisionProbability(): number {
    return collisionProbability(this.states, this.cluster.renamingCount);
  }

  /** Expands at most `count` states. */
  advance(count: number): void {
    for (let done = 0; done < count && this.ending === undefined; done++) {
      const state = this.#level.take();
      if (state === undefined) this.#descend();
      else this.#expand(state);
    }
  }

  #expand(state: Row): void {
    const { cluster } = this;
    const number = this.#firstOfLevel + this.#expandedOfLevel;
    this.#expandedOfLevel += 1;
    for (const code of cluster.choices(state)) {
      const stepped = cluster.step(state, code);
      if (stepped === "idle") continue;
      this.transitions += 1;
      if (stepped === "broken") {
        const { rule, text } = cluster.broken ?? { rule: "unknown", text: "" };
        this.violation = { rule, text, path: [...this.#pathTo(number), code] };
        this.ending = "violated";
        return;
      }
      cluster.fingerprint.compute(cluster.next);
      const found = this.#visited.count;
      if (!this.#visited.add(cluster.fingerprint)) continue;
      this.#note(found, number, code);
      this.#nextLevel.push(cluster.next);
      if (this.#visited.count >= this.#bounds.statesMax) {
        this.ending = "states";
        return;
      }
    }
  }

  #descend(): void {
    if (this.#nextLevel.count === 0) {
      this.ending = "exhausted";
      return;
    }
    this.depth += 1;
    if (this.depth === this.#bounds.depthMax) {
      this.ending = "depth";
      return;
    }
    this.#firstOfLevel += this.#expandedOfLevel;
    this.#expandedOfLevel = 0;
    const done = this.#level;
    this.#level = this.#nextLevel;
    this.#nextLevel = done;
    done.clear();
  }

  #note(state: number, parent: number, code: Code): void {
    if (state === this.#parents.length) {
      this.#parents = doubled(this.#parents);
      this.#steps = doubled(this.#steps);
    }
    this.#parents[state] = parent;
    this.#steps[state] = code;
  }

  #pathTo(state: number): Code[] {
    const path: Code[] = [];
    for (let at = state; at > 0; at = this.#parents[at] as number) path.push(this.#steps[at] as number);
    return path.reverse();
  }
}

/** Complete states one after another, each preceded by its length. */
class Level {
  #cells = new Int32Array(1 << 12);
  #end = 0;
  #taken = 0;
  count = 0;

  push(state: Row): void {
    while (this.#end + state.length + 1 > this.#cells.length) this.#cells = doubled(this.#cells);
    this.#cells[this.#end] = state.length;
    for (let at = 0; at < state.length; at++) this.#cells[this.#end + 1 + at] = state.cells[at] as number;
    this.#end += state.length + 1;
    this.count += 1;
  }

  take(): Row | undefined {
    if (this.#taken >= this.#end) return undefined;
    const length = this.#cells[this.#taken] as number;
    const start = this.#taken + 1;
    this.#taken = start + length;
    return { cells: this.#cells.subarray(start, start + length), length };
  }

  clear(): void {
    this.#end = 0;
    this.#taken = 0;
    this.count = 0;
  }
}
