/*
 * Finds an order of all operations by the revisions in their answers. Only operations with an unknown outcome have no
 * place in it yet.
 *
 * It goes through the revisions in order and replays the operations. A revision that no answered write claims was
 * written by a write with an unknown outcome, an answered revoke or a lease expiry. If several are possible, it tries
 * the most promising first and returns to the choice when it fails (backjumping.ts). The result is an order for
 * `verifyOrder`, or a contradiction that no choice removes.
 *
 * One sorted read, or one read of the past, could tell almost all choices apart, and hardly ever does. So rough searches
 * come first, which take them for equal (repetitions.ts) and try them in different orders (candidate-orders.ts). An order
 * that they find is legal, because the replay has tested every answer. Their failure may prove nothing, so the exact search
 * follows with the remaining steps.
 */

import { ColumnBuffer } from "../../../history/columns.ts";
import type { HistoryKeyValue } from "../../../history/history.ts";
import { type CompactHistory, mayWrite, never, type Op, type Step } from "../../../history/operations.ts";
import { showsState } from "../../stale-reads.ts";
import { sameKv } from "../key-values.ts";
import { otherClient, ReplayStore } from "../replay-store.ts";
import type { Order } from "../verify-order.ts";
import { anyChoice, type Candidate, type Choice, ChoiceStack, noChoice, noFailure } from "./backjumping.ts";
import { byPriority, type CandidateOrder, roughOrders } from "./candidate-orders.ts";
import { CertainErrors } from "./certain-errors.ts";
import { KeyConstraints, openEnd, type PlacementPriority } from "./key-constraints.ts";
import { gapOrder, gapsOf, lastRevisionsOfLeases, needsKeysOnly, readsOf } from "./operations-by-revision.ts";
import { Repetitions } from "./repetitions.ts";
import type { Fact, RevisionClaims, Scope } from "./revision-claims.ts";
import { UnknownWrites } from "./unknown-writes.ts";
import type { Agreement } from "./watch-observation.ts";

export interface Contradiction {
  readonly rule: "real-time" | "wrong-answer" | "wrong-revision" | "revision-without-author" | "seen-too-early";
  readonly revision: number;
  readonly op: Op | undefined;
  readonly other: Op | undefined;
  readonly expected: string;
  readonly actual: string;
  /** Number of choices that were tried and failed. */
  readonly choices: number;
}
export type Placement =
  | { readonly type: "order"; readonly order: Order; readonly steps: number }
  | { readonly type: "contradiction"; readonly contradiction: Contradiction; readonly steps: number }
  | { readonly type: "exhausted"; readonly revision: number; readonly steps: number };

/** Observations of a revision without a known writer. */
interface Hints {
  readonly facts: readonly Fact[];
  readonly scopes: readonly Scope[];
}

const otherWrite: Candidate = { type: "expiry", lease: otherClient, priority: 0, due: openEnd };
const manyUnknown = 16;
/** The part of all steps that each rough search may take. */
const roughShare = 1 / 10;
const noPriority: PlacementPriority = { priority: 0, due: openEnd };

interface PlacingOptions {
  /** Use only answers that must be linearizable themselves. */
  readonly firmOnly: boolean;
  /** Observations that the order must also agree with. */
  readonly observed?: {
    /** Serializable reads up to this revision must return the state at their revision. */
    readonly readsUpTo: number;
    /** Compares the watches with the revision that the store has just written. `op` is undefined for an expiry. */
    readonly compareWatches: (store: ReplayStore, op: Op | undefined) => Agreement;
  };
  readonly stepsMax: number;
  /** Steps after which a search that meets a failure begins to avoid repetitions. Absent: twice the operations. */
  readonly plainSteps?: number;
}

export function orderByRevision(history: CompactHistory, claims: RevisionClaims, options: PlacingOptions): Placement {
  const roughSteps = Math.floor(options.stepsMax * roughShare);
  // In a long history, a rough search would end before it has come to the hard part.
  const orders = roughSteps > 2 * plainStepsOf(history, options) ? roughOrders : [];
  let steps = 0;
  for (const order of orders) {
    const rough = new Placer(history, claims, { ...options, stepsMax: roughSteps }, { isRough: true, order });
    const placed = rough.run();
    steps += placed.steps;
    if (placed.type === "exhausted") continue;
    if (placed.type === "order" || rough.isExact) return { ...placed, steps };
    break;
  }
  const left = { ...options, stepsMax: options.stepsMax - steps };
  const placed = new Placer(history, claims, left, { isRough: false, order: byPriority }).run();
  return { ...placed, steps: steps + placed.steps };
}

const plainStepsOf = ({ ops }: CompactHistory, { plainSteps }: PlacingOptions): number => plainSteps ?? 2 * ops.length;

interface Strategy {
  readonly isRough: boolean;
  readonly order: CandidateOrder;
}

class Placer {
  readonly #history: CompactHistory;
  readonly #claims: RevisionClaims;
  readonly #firmOnly: boolean;
  readonly #strategy: Strategy;
  readonly #stepsMax: number;
  readonly #plainSteps: number;
  readonly #observed: PlacingOptions["observed"];
  readonly #store: ReplayStore;
  readonly #used: Uint8Array;
  readonly #entries: number[] = [];
  readonly #expiries: string[] = [];
  readonly #gaps: readonly (readonly Op[] | undefined)[];
  /** Serializable reads by revision; empty if they need not fit. */
  readonly #reads: readonly (readonly Op[] | undefined)[];
  readonly #unknown: UnknownWrites;
  readonly #grants: readonly Op[];
  /** For each lease, the last revision at which an answer requires it to exist. */
  readonly #aliveUpTo: ReadonlyMap<string, number>;
  /**
   * For each operation, the revision at which its effect was observed if no other operation can have caused it; 0:
   * none.
   */
  readonly #reserved: Int32Array;
  /**
   * For each key, the revision up to which no unknown put fits. Reset when an unknown write of the key is placed or
   * undone.
   */
  readonly #excludedUpTo: Int32Array;
  #knownConstraints: KeyConstraints | undefined;
  readonly #choices: ChoiceStack;
  #latest: Op | undefined;
  #steps = 0;
  #last: Contradiction | undefined;
  #deepest: Contradiction | undefined;
  #settled = false;
  /** An operation that might be the writer except for one answer, and that answer. */
  #ruledOut: { readonly op: Op; readonly by: Op | undefined } | undefined;
  /** Created at the first wrong answer. */
  #certainErrors: CertainErrors | undefined;
  #repetitions: Repetitions | undefined;

  constructor(history: CompactHistory, claims: RevisionClaims, options: PlacingOptions, strategy: Strategy) {
    this.#strategy = strategy;
    this.#history = history;
    this.#claims = claims;
    this.#firmOnly = options.firmOnly;
    this.#stepsMax = options.stepsMax;
    this.#plainSteps = plainStepsOf(history, options);
    const { observed } = options;
    this.#observed = observed;
    this.#store = new ReplayStore(history, { keepPast: history.readsPast || observed !== undefined, keepTrail: true });
    this.#store.explaining = true;
    const buffer = new ColumnBuffer({ rows: history.ops.length, rowBytes: 4 + 1 });
    this.#reserved = buffer.take(Int32Array);
    this.#used = buffer.take(Uint8Array);
    this.#gaps = gapsOf(history, claims);
    this.#reads = observed === undefined ? [] : readsOf(history, claims, observed.readsUpTo);
    const open = history.ops.filter((op) => op.role === "ordered" && op.outcome === "unknown");
    this.#unknown = new UnknownWrites(open.filter((op) => mayWrite(op.step)));
    this.#grants = open.filter((op) => op.step.kind === "grant" && op.step.lease !== "0");
    this.#aliveUpTo = lastRevisionsOfLeases(history);
    this.#excludedUpTo = new Int32Array(history.keys.length);
    this.#choices = new ChoiceStack(history);
    this.#reserve();
  }

  /** Whether a contradiction that this search has found holds for every order. */
  get isExact(): boolean {
    return this.#settled || this.#repetitions?.isExact !== false;
  }

  run(): Placement {
    const { startRevision } = this.#history;
    const { writers, maxRevision } = this.#claims;
    let revision = startRevision;
    let failure = this.#placeGap(revision);
    for (;;) {
      if (failure !== noFailure) {
        const choice = this.#goBack(failure);
        if (choice === undefined) return this.#contradicted();
        if (this.#steps > this.#stepsMax) return { type: "exhausted", revision: choice.revision, steps: this.#steps };
        revision = choice.revision;
        const candidate = choice.candidates[choice.next++] as Candidate;
        failure = this.#placeCandidate(candidate, revision);
        if (failure === noFailure) failure = this.#placeGap(revision);
        continue;
      }
      if (revision >= maxRevision) {
        const order = { entries: this.#entries, expiries: this.#expiries };
        return { type: "order", order, steps: this.#steps };
      }
      revision++;
      const writer = writers[revision] as number;
      if (writer >= 0) {
        failure = this.#place(this.#history.ops[writer] as Op, revision);
        if (failure === noFailure) failure = this.#placeGap(revision);
        continue;
      }
      if (this.#repetitions?.isDeadEnd() === true) {
        failure = anyChoice;
        continue;
      }
      const candidates = this.#history.otherRevisions.has(revision) ? [otherWrite] : this.#candidates(revision);
      if (candidates.length === 0) {
        this.#failed({
          rule: "revision-without-author",
          revision,
          op: this.#ruledOut?.op,
          other: this.#ruledOut?.by,
        });
        failure = anyChoice;
      } else {
        this.#choices.push({
          revision,
          candidates,
          mark: this.#store.mark(),
          length: this.#entries.length,
          expiries: this.#expiries.length,
          latest: this.#latest,
        });
        failure = this.#placeCandidate(candidates[0] as Candidate, revision);
        if (failure === noFailure) failure = this.#placeGap(revision);
      }
    }
  }

  /** Returns to the state of the choice that must change; undefined if there is none. */
  #goBack(failure: number): Choice | undefined {
    if (this.#repetitions === undefined && failure !== noChoice && this.#steps >= this.#plainSteps) {
      const needsPast = this.#history.readsPast || this.#observed !== undefined;
      const state = { store: this.#store, used: this.#used, needsPast, isRough: this.#strategy.isRough };
      const repetitions = new Repetitions(this.#history, state, () => ({
        claims: this.#claims,
        facts: this.#constraints().facts,
        reserved: this.#reserved,
      }));
      this.#choices.narrow((candidates, tried) => repetitions.distinct(candidates, tried));
      this.#repetitions = repetitions;
    }
    const choice = this.#choices.backTo(failure, (deadEnd) => {
      if (this.#repetitions === undefined) return;
      this.#setBackTo(deadEnd);
      this.#repetitions.noteDeadEnd();
    });
    this.#steps += this.#repetitions?.takeSteps() ?? 0;
    if (choice !== undefined) this.#setBackTo(choice);
    return choice;
  }

  #setBackTo(choice: Choice): void {
    this.#store.undo(choice.mark);
    this.#excludedUpTo.fill(0);
    this.#latest = choice.latest;
    while (this.#entries.length > choice.length) {
      const entry = this.#entries.pop() as number;
      if (entry >= 0) this.#used[entry] = 0;
    }
    this.#expiries.length = choice.expiries;
  }

  #contradicted(): Placement {
    const contradiction = this.#deepest as Contradiction;
    return { type: "contradiction", contradiction, steps: this.#steps };
  }

  /** Keeps the failure at the highest revision. */
  #failed(what: Pick<Contradiction, "rule" | "revision" | "op" | "other"> & Partial<Contradiction>): void {
    this.#last = { expected: "", actual: "", choices: this.#choices.made, ...what };
    if (this.#settled || (this.#deepest !== undefined && this.#deepest.revision > what.revision)) return;
    this.#deepest = this.#last;
  }

  #placeCandidate(candidate: Candidate, revision: number): number {
    if (candidate.type === "op") return this.#place(candidate.op, revision);
    this.#steps++;
    if (!this.#store.expire(candidate.lease)) return anyChoice;
    this.#resetExcluded();
    this.#expiries.push(candidate.lease);
    this.#entries.push(-this.#expiries.length);
    return this.#checkWrite(undefined, revision);
  }

  /** @returns the cause of the failure, see backjumping.ts */
  #place(op: Op, revision: number): number {
    this.#steps++;
    this.#grantWhatItNeeds(op.step);
    const before = this.#latest;
    if (before === undefined || op.call > before.call) this.#latest = op;
    const latest = this.#latest as Op;
    if (latest.call > op.ret) {
      this.#failed({ rule: "real-time", revision, op, other: latest });
      return this.#fixed(latest) && this.#fixed(op) ? this.#certain() : anyChoice;
    }
    const from = this.#store.revision;
    if (!this.#store.run(op.step, op.answer)) return this.#wrongAnswer(op, revision);
    if (this.#store.revision !== revision) {
      const expected = `revision ${this.#store.revision}`;
      this.#failed({
        rule: "wrong-revision",
        revision,
        op,
        other: undefined,
        expected,
        actual: `revision ${revision}`,
      });
      return this.#choices.groupOf(op);
    }
    this.#used[op.index] = 1;
    this.#entries.push(op.index);
    if (op.answer === undefined) this.#resetExcluded();
    return this.#store.revision === from ? noFailure : this.#checkWrite(op, revision);
  }

  /** Compares the revision that was just written with its observations. Returns the cause of the failure. */
  #checkWrite(op: Op | undefined, revision: number): number {
    const failure = this.#seenInTime(revision);
    if (failure !== noFailure || this.#observed === undefined) return failure;
    const agreement = this.#observed.compareWatches(this.#store, op);
    if (agreement === "agrees") return noFailure;
    this.#failed({ rule: "wrong-answer", revision, op, other: undefined });
    if (agreement === "differs in every order") return this.#certain();
    return op !== undefined && this.#fixed(op) ? this.#choices.groupOf(op) : anyChoice;
  }

  /** @returns the cause of the failure */
  #wrongAnswer(op: Op, revision: number): number {
    const { expected, actual } = this.#store.mismatch ?? { expected: "", actual: "" };
    this.#failed({ rule: "wrong-answer", revision, op, other: undefined, expected, actual });
    this.#certainErrors ??= new CertainErrors(this.#history, this.#claims, {
      unknown: this.#unknown,
      constraints: () => this.#constraints(),
    });
    return this.#certainErrors.isCertain(op, revision) ? this.#certain() : this.#choices.groupOf(op);
  }

  #reserve(): void {
    const reserved = this.#reserved;
    for (const [revision, facts] of this.#claims.facts) {
      for (const { kv, firm } of facts) {
        if (kv === undefined || (this.#firmOnly && !firm)) continue;
        const pool = this.#unknown.thatPut(kv);
        const only = pool[0];
        if (only !== undefined && pool.length === 1 && reserved[only.index] === 0) reserved[only.index] = revision;
      }
    }
  }

  #resetExcluded(): void {
    for (const key of this.#store.changed) this.#excludedUpTo[key] = 0;
  }

  /** Fails if the revision was observed before an operation that precedes it was called. */
  #seenInTime(revision: number): number {
    const latest = this.#latest;
    if (latest === undefined || (this.#claims.seenAt[revision] as number) > latest.call) return noFailure;
    this.#failed({ rule: "seen-too-early", revision, op: latest, other: undefined });
    return this.#fixed(latest) ? this.#certain() : anyChoice;
  }

  /** The position of an answered operation does not depend on choices. */
  #fixed(op: Op): boolean {
    return op.ret !== never && op.step.kind !== "revoke";
  }

  /** The last failure does not depend on choices, so it is the final result. */
  #certain(): number {
    this.#deepest = { ...(this.#last as Contradiction), choices: 0 };
    this.#settled = true;
    return noChoice;
  }

  /** A grant without a reply is placed directly before the first operation that needs the lease. */
  #grantWhatItNeeds(step: Step): void {
    if (this.#grants.length === 0) return;
    if ((step.kind === "put" || step.kind === "revoke") && step.lease !== "0" && !this.#store.leaseAlive(step.lease)) {
      const grant = this.#unusedGrantOf(step.lease);
      if (grant === undefined) return;
      this.#store.run(grant.step, undefined);
      this.#used[grant.index] = 1;
      this.#entries.push(grant.index);
      if (this.#latest === undefined || grant.call > this.#latest.call) this.#latest = grant;
    }
    // The other branch may name a lease whose grant was called only after the transaction had returned.
    if (step.txn !== undefined) for (const inner of this.#store.branchOf(step.txn)) this.#grantWhatItNeeds(inner);
  }

  #unusedGrantOf(lease: string): Op | undefined {
    return this.#grants.find((op) => op.step.lease === lease && this.#used[op.index] === 0);
  }

  /**
   * Places the operations that do not write a new revision: in the order of their calls, or, if they depend on each
   * other, as soon as each is possible.
   */
  #placeGap(revision: number): number {
    const failure = this.#placeOrdered(revision);
    if (failure !== noFailure) return failure;
    for (const read of this.#reads[revision] ?? []) {
      this.#steps++;
      if (!showsState(this.#store, read)) return this.#wrongAnswer(read, revision);
    }
    return noFailure;
  }

  #placeOrdered(revision: number): number {
    const gap = this.#gaps[revision];
    if (gap === undefined) return noFailure;
    if (gap.every(needsKeysOnly)) {
      for (let position = 0; position < gap.length; position++) {
        const failure = this.#place(gap[position] as Op, revision);
        if (failure !== noFailure) return failure;
      }
      return noFailure;
    }
    const waiting = gap.filter((op) => this.#used[op.index] === 0);
    while (waiting.length > 0) {
      let firstReturn = never;
      for (const op of waiting) firstReturn = Math.min(firstReturn, op.ret);
      const ready = waiting.filter((op) => op.call <= firstReturn).sort(gapOrder);
      // Reads come first, because an early read never prevents another operation. Compactions come last, lowest
      // revision first.
      const first = ready.find((op) => this.#fits(op, revision)) ?? (ready[0] as Op);
      const next = this.#revokeBefore(first, ready, revision) ?? first;
      const failure = this.#place(next, revision);
      if (failure !== noFailure) return failure;
      waiting.splice(waiting.indexOf(next), 1);
    }
    return noFailure;
  }

  /** If a lease exists and is granted again, a revoke ends the old one. The new one is then left for later operations. */
  #revokeBefore({ step }: Op, ready: readonly Op[], revision: number): Op | undefined {
    if (step.kind !== "grant" || !this.#store.leaseAlive(step.lease)) return undefined;
    return ready.find((op) => op.step.kind === "revoke" && op.step.lease === step.lease && this.#fits(op, revision));
  }

  #fits(op: Op, revision: number): boolean {
    if (op.step.kind === "range" && op.step.revision === 0) return true;
    this.#steps++;
    const mark = this.#store.mark();
    const fits = this.#store.run(op.step, op.answer) && this.#store.revision === revision;
    this.#store.undo(mark);
    if (fits || op.step.kind !== "revoke" || this.#store.leaseAlive(op.step.lease)) return fits;
    return (this.#unusedGrantOf(op.step.lease)?.call ?? never) < op.ret;
  }

  /**
   * Returns all possible writers of a revision, the most promising first. Leaves out only those that are impossible.
   */
  #candidates(revision: number): Candidate[] {
    const facts = (this.#claims.facts.get(revision) ?? []).filter((fact) => fact.firm || !this.#firmOnly);
    const scopes = this.#firmOnly ? [] : (this.#claims.scopes.get(revision) ?? []);
    const shown = facts.find((fact) => fact.kv !== undefined)?.kv;
    this.#ruledOut = undefined;
    // A single candidate needs no priority, because the replay tests it anyway. Among many, priorities exclude most.
    const many = shown === undefined && facts.length === 0 && this.#unknown.all.length > manyUnknown;
    const found = this.#collect(revision, { facts, scopes }, shown, many);
    if (found.length < 2) return found;
    const weighed = many ? found : this.#collect(revision, { facts, scopes }, shown, true);
    weighed.sort(this.#strategy.order);
    return this.#repetitions?.distinct(weighed, 0) ?? weighed;
  }

  #collect(revision: number, hints: Hints, shown: HistoryKeyValue | undefined, weigh: boolean): Candidate[] {
    const found: Candidate[] = [];
    const deadline = this.#claims.deadline[revision] as number;
    for (const op of this.#claims.revokes) {
      if (op.revision === revision && this.#used[op.index] === 0) this.#try(op, revision, hints, found, weigh);
    }
    const pool = this.#unknown.thatMayHaveDone(hints.facts, shown);
    for (let position = 0; position < pool.length; position++) {
      const op = pool[position] as Op;
      if (op.call > deadline) break;
      if (this.#used[op.index] === 1) continue;
      const reserved = this.#reserved[op.index] as number;
      if (reserved > 0 && reserved !== revision) continue;
      if (weigh && op.step.kind === "put" && revision <= (this.#excludedUpTo[op.step.low] as number)) continue;
      this.#try(op, revision, hints, found, weigh);
    }
    if (shown === undefined) {
      for (const lease of this.#store.leasesWithKeys()) this.#tryExpiry(lease, revision, hints, found, weigh);
    }
    return found;
  }

  /**
   * Returns true if the key certainly did not change at this revision. The same then holds for other puts of the key up
   * to a later revision.
   */
  #isRuledOut(step: Step, revision: number): boolean {
    const before = this.#store.record(step.low);
    const after = {
      key: "",
      value: step.value,
      createRevision: before?.createRevision ?? revision,
      modRevision: revision,
      version: (before?.version ?? 0) + 1,
      lease: step.lease,
    };
    if (this.#constraints().priorityOf(step.low, revision, after) !== undefined) return false;
    this.#excludedUpTo[step.low] = this.#constraints().ruledOutUpTo;
    return true;
  }

  #try(op: Op, revision: number, hints: Hints, found: Candidate[], weigh: boolean): void {
    // A quick test for the most common case: a put on a key that certainly did not change.
    if (weigh && op.step.kind === "put" && this.#isRuledOut(op.step, revision)) {
      this.#ruledOut = { op, by: this.#constraints().basis };
      return;
    }
    this.#steps++;
    const mark = this.#store.mark();
    const length = this.#entries.length;
    const latest = this.#latest;
    this.#grantWhatItNeeds(op.step);
    if (this.#store.run(op.step, op.answer) && this.#store.revision === revision && this.#agrees(hints)) {
      const change = weigh ? this.#priorityOfChange(revision) : noPriority;
      if (change !== undefined) found.push({ type: "op", op, priority: change.priority, due: change.due });
      else this.#ruledOut = { op, by: this.#constraints().basis };
    }
    while (this.#entries.length > length) this.#used[this.#entries.pop() as number] = 0;
    this.#latest = latest;
    this.#store.undo(mark);
  }

  #tryExpiry(lease: string, revision: number, hints: Hints, found: Candidate[], weigh: boolean): void {
    if (revision < (this.#aliveUpTo.get(lease) ?? 0)) return;
    this.#steps++;
    const mark = this.#store.mark();
    if (this.#store.expire(lease) && this.#agrees(hints)) {
      const change = weigh ? this.#priorityOfChange(revision) : noPriority;
      if (change !== undefined) found.push({ type: "expiry", lease, priority: change.priority, due: change.due });
    }
    this.#store.undo(mark);
  }

  #agrees({ facts, scopes }: Hints): boolean {
    return scopes.every((scope) => this.#fitsScope(scope)) && this.#fitsFacts(facts);
  }

  #fitsScope(scope: Scope): boolean {
    let matching = 0;
    for (const key of this.#store.changed) {
      if (key < scope.low || key >= scope.high) continue;
      if (this.#store.record(key) === undefined ? scope.noDelete : scope.noPut) continue;
      if (!scope.keys.includes(key)) return false;
      matching++;
    }
    return matching === scope.keys.length;
  }

  #fitsFacts(facts: readonly Fact[]): boolean {
    return facts.every((fact) => {
      if (fact.key < 0 || !this.#store.changed.includes(fact.key)) return false;
      // A transaction can change a key twice. A watch reports both changes, but the store shows only the last one.
      if (!fact.firm && this.#store.changed.indexOf(fact.key) < this.#store.changed.lastIndexOf(fact.key)) return true;
      const record = this.#store.record(fact.key);
      return record === undefined || fact.kv === undefined
        ? record === fact.kv
        : this.#firmOnly || fact.firm
          ? sameKv(record, fact.kv)
          : record.value === fact.kv.value;
    });
  }

  #priorityOfChange(revision: number): PlacementPriority | undefined {
    const created = this.#constraints().createdAt(revision);
    if (created !== undefined && this.#store.record(created)?.createRevision !== revision) return undefined;
    let priority = 0;
    let due = openEnd;
    for (const key of this.#store.changed) {
      const change = this.#constraints().priorityOf(key, revision, this.#store.record(key));
      if (change === undefined) return undefined;
      priority = Math.max(priority, change.priority);
      due = Math.min(due, change.due);
    }
    return { priority, due };
  }

  #constraints(): KeyConstraints {
    this.#knownConstraints ??= new KeyConstraints(this.#history);
    return this.#knownConstraints;
  }
}
