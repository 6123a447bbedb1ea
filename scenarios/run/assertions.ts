/*
 * The check of a program's own assertions, which it makes with an SDK of Antithesis. Faultline compiles its own code in
 * place of the SDK for Go (sim/go/compile/package-overlay), and sdk-output.ts reads the output of all others. As in the
 * SDKs, the message is the identity of an assertion.
 */

import { type CheckResult, resultOf, type Violation } from "../check/verdict.ts";
import { exactIdentityOf, identityOf, printable } from "../history/logs/identity.ts";
import type { Untested } from "../verdict/untested.ts";
import { type Circumstances, evidenceOf, type MadeFault } from "./excuses/evidence.ts";
import { rulingOnDisk } from "./excuses/excuse.ts";
import { type Excused, Ledger } from "./excuses/ledger.ts";

export const assertionsCheck = "assertions";

export interface Assertion {
  /** A function such as AlwaysGreaterThan has the kind of its first word. */
  readonly kind: "Always" | "AlwaysOrUnreachable" | "Unreachable" | "Sometimes" | "Reachable";
  readonly message: string;
  /** False for Unreachable, true for Reachable. Null: the program only declares the assertion, at its start. */
  readonly condition: boolean | null;
  /** In Go, it begins with the path of its module. */
  readonly file: string;
  readonly line: number;
  /** The beginning of their JSON. Empty unless the assertion is broken and has some. */
  readonly details: string;
}

const rules = { Always: "always", AlwaysOrUnreachable: "always", Unreachable: "unreachable" } as const;
/** More messages from one line that differ only in their numbers contain a value. */
const variantsMax = 10;

/** A real process writes these lines. See `send` in sim_native.go. */
const marker = "faultline: assertion";
const jsonText = String.raw`"(?:[^"\\\x00-\x1f]|\\["\\bfnrt]|\\u[\da-f]{4})*"`;
/** A line that a kill has cut does not match. */
const assertionLine = new RegExp(
  String.raw`${marker} ?(\{"condition":(?:true|false|null),"details":${jsonText},"file":${jsonText},"kind":"(?:Always|AlwaysOrUnreachable|Unreachable|Sometimes|Reachable)","line":\d+,"message":${jsonText}\})?$`,
);

/** Faultline's code has written it, and not the server. */
export const isAssertionLine = (line: string): boolean => line.includes(marker);

/** Takes any line of a real process. Returns undefined unless it is a complete report of Faultline's code. */
export function assertionIn(line: string): { readonly assertion: Assertion | undefined } | undefined {
  const match = isAssertionLine(line) ? assertionLine.exec(line) : null;
  return match === null ? undefined : { assertion: match[1] === undefined ? undefined : JSON.parse(match[1]) };
}

/** Collects the assertions of all processes of one run. */
export class Assertions {
  #isInUse = false;
  readonly #evaluated = new Set<string>();
  readonly #broken = new Map<string, Violation>();
  readonly #variants = new Map<string, Set<string>>();
  readonly #setAside = new Set<string>();
  readonly #ledger = new Ledger();
  readonly #met = new Set<string>();
  /** The assertions that some run must meet, with the reason why this run may not have. */
  readonly #expected = new Map<string, string>();

  /** @param assertion undefined: a process that has assertions starts */
  note(
    node: string,
    assertion: Assertion | undefined,
    circumstances: Circumstances = {},
    faults: readonly MadeFault[] = [],
  ): void {
    this.#isInUse = true;
    if (assertion === undefined) return;
    const { kind, message, condition } = assertion;
    const name = `${kind}: ${exactIdentityOf(message)}`;
    const isPoint = kind === "Sometimes" || kind === "Reachable";
    if (isPoint || kind === "Always") {
      this.#expected.set(name, `this assertion was never ${kind === "Sometimes" ? "true" : "reached"}`);
    }
    if (condition === null) return;
    if (isPoint) {
      if (condition) this.#met.add(name);
    } else if (kind !== "Unreachable" || !this.#admits(assertion, { ...circumstances, node }, faults)) {
      this.#evaluated.add(name);
      if (!condition) this.#noteBroken(node, { ...assertion, kind }, circumstances);
    }
  }

  /** The points Sometimes and Reachable that the run has met, such as `Sometimes: a follower installs a snapshot`. */
  get met(): readonly string[] {
    return [...this.#met];
  }

  get untested(): readonly Untested[] {
    const setAside = [...this.#setAside].map((message) => ({
      name: `Unreachable: ${message}`,
      reason: "this assertion was reached, but only reports the error of a disk that a fault has broken",
    }));
    const unmet = [...this.#expected]
      .filter(([name]) => !this.#met.has(name) && !this.#evaluated.has(name))
      .map(([name, reason]) => ({ name, reason }));
    return [...[...setAside, ...unmet].map((entry): Untested => ({ kind: "check", ...entry })), ...this.#ledger.gaps];
  }

  get excused(): Excused {
    return this.#ledger.excused;
  }

  /** Empty if no process has assertions. `judged` counts the different assertions that could have been broken. */
  get checks(): readonly CheckResult[] {
    if (!this.#isInUse) return [];
    const judged = this.#evaluated.size;
    const holds =
      judged === 0
        ? "the program reached no assertion Always or Unreachable"
        : `the program broke none of its own assertions; it evaluated ${judged} of them`;
    const parts = [...this.#met, ...this.#evaluated].filter((name) => this.#expected.has(name));
    return [{ ...resultOf(assertionsCheck, [...this.#broken.values()], judged, holds), parts }];
  }

  /** Some servers assert that their code for disk errors is unreachable. A disk fault is meant to reach that code. */
  #admits(
    { message, details }: Assertion,
    at: Circumstances & { node: string },
    faults: readonly MadeFault[],
  ): boolean {
    const failure = { source: at.node, message: `${message} ${details}` };
    const ruling = rulingOnDisk([failure.message], evidenceOf(at, faults));
    if (ruling.type === "excused") this.#setAside.add(exactIdentityOf(message));
    return this.#ledger.admits(ruling, failure);
  }

  #noteBroken(node: string, assertion: Assertion & { kind: keyof typeof rules }, { atMs }: Circumstances): void {
    const { kind, message, file, line, details } = assertion;
    const [exact, general] = [exactIdentityOf(message), identityOf(message)];
    const variants = this.#variants.get(`${file}:${line} ${general}`) ?? new Set<string>();
    this.#variants.set(`${file}:${line} ${general}`, variants.size < variantsMax ? variants.add(exact) : variants);
    const identity = variants.has(exact) ? exact : `${general} (with many different values)`;
    const key = `${node} ${file}:${line} ${identity}`;
    if (this.#broken.has(key)) return;
    const when = atMs === undefined ? "" : ` after ${Math.round(atMs)} ms`;
    this.#broken.set(key, {
      rule: rules[kind],
      text: `${node} broke its assertion ${kind} "${exact}"${when} at ${printable(`${file}:${line}${details && `, with ${details}`}`)}`,
      calls: [],
      watches: [],
      member: node,
      message,
      place: `${file.split("/").slice(-2).join("/")}:${line}`,
      identity,
      ...(atMs !== undefined && { atMs }),
      ...(!variants.has(exact) && { isVague: true }),
    });
  }
}
