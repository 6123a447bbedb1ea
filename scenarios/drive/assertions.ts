/*
 * The check of a Go program's own assertions: its calls of the package `assert` in Antithesis' SDK. Faultline compiles its
 * own code in place of that package (sim/guest/compile/package-overlay), which reports them as JSON.
 */
import { type CheckResult, resultOf, type Violation } from "../check/verdict.ts";
import type { Untested } from "../findings/untested.ts";

export const assertionsCheck = "assertions";

export interface Assertion {
  /** A function such as AlwaysGreaterThan has the kind of its first word. */
  readonly kind: "Always" | "AlwaysOrUnreachable" | "Unreachable" | "Sometimes" | "Reachable";
  readonly message: string;
  /** False for Unreachable, true for Reachable. */
  readonly condition: boolean;
  /** Begins with the path of its module. */
  readonly file: string;
  readonly line: number;
  /** The beginning of their JSON. Empty unless the assertion is broken and has some. */
  readonly details: string;
}

interface Circumstances {
  /** The time of the history. */
  readonly atMs?: number;
  /** A fault has made a call to the disk of the node fail. */
  readonly hasDiskFailed?: boolean;
}

const diskError = /input\/output error|I\/O error|no space left on device|read-only file system/i;
const rules = { Always: "always", AlwaysOrUnreachable: "always", Unreachable: "unreachable" } as const;
const jsonText = String.raw`"(?:[^"\\\x00-\x1f]|\\["\\bfnrt]|\\u[\da-f]{4})*"`;
/** A line that a kill has cut does not match. */
const brokenLine = new RegExp(
  String.raw`faultline: broken assertion (\{"condition":false,"details":${jsonText},"file":${jsonText},"kind":"(?:Always|AlwaysOrUnreachable|Unreachable)","line":\d+,"message":${jsonText}\})`,
  "g",
);

/** Collects the assertions of all processes of one run. */
export class Assertions {
  #isInUse = false;
  readonly #evaluated = new Set<string>();
  readonly #broken = new Map<string, Violation>();
  readonly #setAside = new Set<string>();
  readonly #met = new Set<string>();

  /** @param assertion undefined: a process that has assertions starts */
  note(node: string, assertion: Assertion | undefined, { atMs, hasDiskFailed }: Circumstances = {}): void {
    this.#isInUse = true;
    if (assertion === undefined) return;
    const { kind, message, condition, file, line, details } = assertion;
    if (kind === "Sometimes" || kind === "Reachable") {
      if (condition) this.#met.add(`${kind}: ${message}`);
      return;
    }
    const key = `${file}:${line} ${message}`;
    // Some servers assert that their code for disk errors is unreachable. A disk fault is meant to reach that code.
    if (kind === "Unreachable" && hasDiskFailed === true && diskError.test(`${message} ${details}`)) {
      this.#setAside.add(message);
      return;
    }
    this.#evaluated.add(key);
    if (condition || this.#broken.has(`${node} ${key}`)) return;
    const when = atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`;
    this.#broken.set(`${node} ${key}`, {
      rule: rules[kind],
      text: `${node} broke its assertion ${kind} "${message}"${when} at ${file}:${line}${details && `, with ${details}`}`,
      calls: [],
      watches: [],
      member: node,
      message,
      place: `${file.split("/").slice(-2).join("/")}:${line}`,
    });
  }

  /** A real process prints only its broken assertions. */
  noteLog(node: string, log: string, circumstances: Circumstances): void {
    for (const [, json = ""] of log.matchAll(brokenLine)) this.note(node, JSON.parse(json), circumstances);
  }

  /** The points Sometimes and Reachable that the run has met, such as `Sometimes: a follower installs a snapshot`. */
  get met(): readonly string[] {
    return [...this.#met];
  }

  get untested(): readonly Untested[] {
    return [...this.#setAside].map((message) => ({
      kind: "check",
      name: assertionsCheck,
      reason: `Unreachable "${message}" was reached, but only reports the error of a disk that a fault has broken`,
    }));
  }

  /** Empty if no process has assertions. `judged` counts the different assertions that could have been broken. */
  get checks(): readonly CheckResult[] {
    const judged = this.#evaluated.size;
    const holds =
      judged === 0
        ? "the program reached no assertion Always or Unreachable"
        : `the program broke none of its own assertions; it evaluated ${judged} of them`;
    return this.#isInUse ? [resultOf(assertionsCheck, [...this.#broken.values()], judged, holds)] : [];
  }
}
