/*
 * Says which points of a command on a copy deserve a fault.
 */

import type { Violation } from "../../../scenarios/check/verdict.ts";
import type { CopySettings } from "../../../scenarios/targets/folder/copy/copy.ts";
import { fileRules } from "../../../scenarios/targets/folder/copy/old-or-new.ts";
import { type Point, pathsOf } from "../../../scenarios/targets/folder/run/port.ts";
import type { Attempt } from "../../../scenarios/targets/folder/search/attempts.ts";
import { Scope, withTargets } from "../../targets/folder/copy/scope.ts";

const keyOf = ({ fault, point }: Attempt): string => `${fault.by} ${point.subject}`;

/** One for each seed. */
export class CopyPoints {
  readonly #scope: Scope;
  /** Each path that the command changes, with those to which it renames that path. */
  readonly #targets = new Map<string, Set<string>>();
  readonly #settled = new Set<string>();

  constructor(copy: CopySettings) {
    this.#scope = new Scope(copy);
  }

  /** Takes all points of a run without faults. */
  learn(points: readonly Point[]): void {
    for (const point of points) {
      for (const path of withTargets(pathsOf(point).filter((it) => !this.#targets.has(it))))
        this.#targets.set(path, this.#targets.get(path) ?? new Set());
      if (point.paths !== undefined) this.#targets.get(point.paths[0])?.add(point.paths[1]);
    }
  }

  isOfCache(point: Point): boolean {
    const paths = pathsOf(point).flatMap((path) => [path, ...(this.#targets.get(path) ?? [])]);
    const isCache = (path: string): boolean => !this.#scope.isData(path) && this.#scope.roleOf(path) !== "temporary";
    return point.call !== "end" && paths.every(isCache);
  }

  /** A tool may go on without the user's settings if it cannot read them. But it must not replace them then. */
  mayFailRead({ subject }: Point): boolean {
    return this.#scope.roleOf(subject) !== "outside" || this.#targets.has(subject);
  }

  noteOutcome(attempt: Attempt, violations: readonly Violation[]): void {
    const { subject } = attempt.point;
    const damaged = violations.flatMap(({ rule, files = [] }) => (rule === fileRules.damaged ? files : []));
    const targets = this.#targets.get(subject);
    if ([...(targets?.size ? targets : [subject])].every((path) => damaged.includes(path)))
      this.#settled.add(keyOf(attempt));
  }

  /** Whether this is a further write to a file that the same kind of fault has damaged already. */
  isSettled(attempt: Attempt): boolean {
    return attempt.point.call === "write" && this.#settled.has(keyOf(attempt));
  }
}
