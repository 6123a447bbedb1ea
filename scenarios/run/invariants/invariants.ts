/*
 * Checks the states of the nodes of one run against the promise `raft` and the invariants of the store file. It does not
 * know how a state arrives. Its caller must give it each state of a node before any other node acts on what that node sent.
 */

import type { Violation } from "../../check/verdict.ts";
import { exactIdentityOf, printable } from "../../history/logs/identity.ts";
import { describeValue } from "../../shape.ts";
import { type Conclusion, conclusionOf, notApplicable, notTested } from "../checks/conclusion.ts";
import type { Server } from "../server.ts";
import { coverageOf } from "./coverage.ts";
import type { InvariantGuard } from "./guard.ts";
import { attempt, isThenable, Mistake } from "./mistake.ts";
import type { Invariant, ObservedNode } from "./observed.ts";
import { RaftWatch, type WatchedRun } from "./raft/raft-watch.ts";
import { StateChanges } from "./state-changes.ts";

/** What a store file says about the states of its nodes, and what its run adds. */
export interface InvariantParts extends WatchedRun {
  readonly promisesRaft: boolean;
  readonly invariants: { readonly [name: string]: Invariant };
  readonly isPaused: (name: string) => boolean;
  /** Only in a repetition that looks for mistakes in the invariants. It takes the place of their check. */
  readonly guard?: InvariantGuard | undefined;
}

/** The state is undefined while the node is down or shows none. */
type Seen = { -readonly [Field in keyof ObservedNode]: ObservedNode[Field] };

/** For each step of a node, call `note` and then `check`. */
export class Invariants {
  /** Whether any node has offered to show a state. */
  hasOffers = false;
  /** The name of the invariant that was called last. */
  lastCalled = "";
  readonly #parts: InvariantParts;
  readonly #raft: RaftWatch | undefined;
  /** Those that have held so far. */
  readonly #open: Map<string, Invariant>;
  readonly #nodes: ReadonlyMap<string, Seen>;
  /** The names of those that have shown a state. */
  readonly #shown = new Set<string>();
  readonly #changes = new StateChanges();
  readonly #violations: Violation[] = [];
  #judged = 0;

  constructor(parts: InvariantParts) {
    this.#parts = parts;
    this.#raft = parts.promisesRaft && !parts.excepts("raft") ? new RaftWatch(parts) : undefined;
    this.#open = new Map(parts.excepts("own-invariants") ? [] : Object.entries(parts.invariants));
    this.#nodes = new Map(
      parts.names.map((name) => [name, { name, state: undefined, starts: 0, isPaused: false, isDamaged: false }]),
    );
  }

  /** Whether any node has shown a state. */
  get hasStates(): boolean {
    return this.#shown.size > 0;
  }

  /** False if no rule and no invariant would look at a state. */
  get needsStates(): boolean {
    return this.#raft !== undefined || this.hasOwn;
  }

  /** Whether `check` has anything to do. */
  get hasOwn(): boolean {
    return this.#open.size > 0;
  }

  /** The observers of the checks `raft` and `own-invariants`. */
  get offers(): NonNullable<Server["states"]> {
    return {
      raft: { conclude: () => this.#raft?.conclude() ?? notApplicable("the store file does not promise it") },
      invariants: { conclude: () => this.#concludeOwn() },
    };
  }

  started(name: string, { isDamaged }: { readonly isDamaged: boolean }): void {
    const node = this.#nodes.get(name);
    if (node !== undefined) Object.assign(node, { state: undefined, starts: node.starts + 1, isDamaged });
    this.#raft?.started(name, isDamaged);
    this.#changes.started(name);
  }

  /** If the node has ended within a step, first call `note` without a state. */
  ended(name: string): void {
    const node = this.#nodes.get(name);
    if (node !== undefined) node.state = undefined;
  }

  /** Applies the rules of Raft. @param given undefined or null: the node shows nothing now @throws Mistake */
  note(name: string, given: unknown): void {
    if (isThenable(given)) throw new Mistake("its function is asynchronous; return the state at once");
    const [node, state] = [this.#nodes.get(name), given ?? undefined];
    if (node !== undefined) node.state = state;
    if (state !== undefined) this.#shown.add(name);
    this.#raft?.note(name, state);
    if (state !== undefined && this.hasOwn)
      attempt("a field of the state", () => this.#changes.note(name, state, this.#parts.nowMs));
  }

  /** Applies the invariants of the file after a step of that node. Each is reported once. @throws Mistake */
  check(member: string): void {
    const nodes: ObservedNode[] = [];
    for (const node of this.#nodes.values())
      if (node.state !== undefined) nodes.push({ ...node, isPaused: this.#parts.isPaused(node.name) });
    if (nodes.length === 0) return;
    const { guard } = this.#parts;
    for (const [name, holds] of this.#open) {
      this.lastCalled = name;
      if (guard !== undefined) {
        guard.apply(name, holds, nodes);
        continue;
      }
      // An invariant may sort its list.
      const result: unknown = attempt(`the invariant "${name}"`, () => holds([...nodes]));
      this.#judged += 1;
      if (result === true) continue;
      if (result !== false && (typeof result !== "string" || result === "")) {
        const found = isThenable(result) ? "is asynchronous" : `returns ${describeValue(result)}`;
        throw new Mistake(`the invariant "${name}" ${found}; return true, false, or a text that says what is wrong`);
      }
      this.#open.delete(name);
      const identity = exactIdentityOf(name);
      this.#violations.push({
        ...{ rule: "broken", identity, calls: [], watches: [], member, atMs: this.#parts.nowMs() },
        text: `a step of ${member} breaks the invariant "${identity}"${result === false ? "" : `: ${printable(result)}`}`,
        changes: this.#changes.story,
      });
    }
  }

  #concludeOwn(): Conclusion {
    const { invariants, promisesRaft } = this.#parts;
    const names = Object.keys(invariants);
    if (names.length === 0)
      return this.hasOffers && !promisesRaft
        ? notTested('the nodes call observe, but the store file has neither invariants nor the promise "raft"')
        : notApplicable("the store file states none");
    const evidence = `${names.map((name) => `"${exactIdentityOf(name)}"`).join(", ")} held after each step of each node that shows a state`;
    const conclusion = conclusionOf({
      violations: this.#violations,
      judged: this.#judged,
      evidence,
      lack: "no node has shown a state",
    });
    if (conclusion.type !== "holds") return conclusion;
    // An invariant can be about a single node, so one state is evidence.
    const silent = this.#parts.names.filter((name) => !this.#shown.has(name));
    const effect = "no invariant has seen it or compared it with another node; if one concerns it, call observe there";
    return { ...conclusion, ...coverageOf("own-invariants", { names: this.#parts.names, silent, effect }) };
  }
}
