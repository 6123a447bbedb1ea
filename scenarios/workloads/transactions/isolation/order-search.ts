/*
 * Searches for an order of the transactions that explains each read. Registers hide the order of their writes, so a
 * graph without a cycle proves nothing, and the problem is NP-complete.
 *
 * The search begins with the order of the returns, which is almost right for most databases. It replays that order, and
 * turns only the steps that do not fit into choices. A transaction with an unknown outcome needs no choice: it has no
 * reads, and stays at the end of the order until a read needs it.
 *
 * Source: the choices are those of the polygraph in Papadimitriou, "The Serializability of Concurrent Database Updates" (1979).
 */
import { assert } from "../../../../core/index.ts";
import { type Choice, Chooser, type Move, type Option, type Question, type Refutation } from "./choices.ts";
import { kinds, noStep } from "./graph.ts";
import { PointOrder, type Work } from "./point-order.ts";
import { Points } from "./points.ts";
import { type Problem, Replay } from "./replay.ts";
import { intAt, itemAt } from "./table.ts";

/** A step of a budget stands for about a microsecond. */
const workPerStep = 30;
/** An option is never freed, so it counts for its memory too. */
const workPerOption = 600;

/** The graph must have no cycle that the level forbids. "undecided": the search has used up its steps. */
export function searchOrder(problem: Problem, stepsMax: number): "found" | "undecided" | Refutation {
  return new OrderSearch(problem).run(stepsMax * workPerStep);
}

type Answer = readonly [kind: number, fromStep: number, toStep: number];

class OrderSearch {
  readonly #problem: Problem;
  readonly #points: Points;
  readonly #order: PointOrder<Option>;
  readonly #replay: Replay;
  readonly #work: Work = { done: 0 };
  readonly #choices = new Map<string, Choice>();
  /** By point: 1 for a commit that writes. */
  readonly #writes: Int32Array;

  constructor(problem: Problem) {
    const { table } = problem.history;
    const points = new Points(problem.versions.graph, problem.level);
    const commits = [...table.returns.keys()]
      .sort((a, b) => itemAt(table.returns, a) - itemAt(table.returns, b))
      .map((transaction) => points.commitOf(transaction));
    this.#problem = problem;
    this.#points = points;
    this.#order = new PointOrder(points, commits, this.#work);
    this.#replay = new Replay(problem, points, this.#order, this.#work);
    this.#writes = new Int32Array(points.count);
    table.owners.forEach((owner, step) => {
      if (table.isWrite[step]) this.#writes[points.commitOf(owner)] = 1;
    });
  }

  run(workMax: number): "found" | "undecided" | Refutation {
    const { table } = this.#problem.history;
    const chooser = new Chooser(this.#order, this.#work, (move) => this.#costOf(move));
    for (let step = this.#replay.nextMisfit(); step !== undefined; step = this.#replay.nextMisfit()) {
      if (this.#work.done > workMax) return "undecided";
      const choice = table.isWrite[step] ? this.#choiceOfWrite(step) : this.#choiceOfRead(step);
      assert(choice.taken === undefined, "the order respects each option that is taken", step);
      const refutation = chooser.decide(choice);
      if (refutation !== undefined) return refutation;
    }
    assert(this.#order.isValid, "the order respects each dependency");
    return "found";
  }

  #choiceOfWrite(step: number): Choice {
    const other = this.#replay.latestOf(this.#problem.history.table.keyAt(step));
    const [write, rival] = [Math.min(step, other), Math.max(step, other)];
    return this.#choiceOf({ type: "overlap", write, rival }, () => [
      [kinds.ww, write, rival],
      [kinds.ww, rival, write],
    ]);
  }

  #choiceOfRead(read: number): Choice {
    const { versions, level } = this.#problem;
    if (!versions.isAmbiguous(read)) return this.#choiceOfRival(read, itemAt(versions.sourcesOf(read), 0));
    const newer =
      level.order === "real-time" && level.isolation !== "read-committed" ? versions.lastWriteBefore(read) : noStep;
    const choice = this.#choiceOf({ type: "source", read, newer }, () =>
      this.#possibleSources(read, newer).map((source) => [kinds.wr, source, read]),
    );
    return choice.taken ? this.#choiceOfRival(read, choice.taken.dependency.fromStep, choice.taken) : choice;
  }

  #choiceOfRival(read: number, source: number, premise?: Option): Choice {
    const rival = this.#replay.successorOf(this.#problem.history.table.keyAt(read), source);
    const later: Answer = [kinds.rw, read, rival];
    const earlier: Answer = [kinds.ww, rival, source];
    const answers = source === noStep ? [later] : [later, earlier];
    return this.#choiceOf({ type: "rival", read, source, rival }, () => answers, premise);
  }

  /** The nearest in the current order come first. */
  #possibleSources(read: number, newer: number): number[] {
    const { history, versions, level } = this.#problem;
    const { table } = history;
    const callOf = (step: number): number => (step === noStep ? -1 : itemAt(table.calls, table.ownerOf(step)));
    const returnOf = (step: number): number => (step === noStep ? -1 : itemAt(table.returns, table.ownerOf(step)));
    const sources = versions.sourcesOf(read);
    const possible = sources
      .filter((source) => table.ownerOf(source) !== table.ownerOf(read))
      .filter(
        (source) =>
          level.order !== "real-time" || (callOf(source) < returnOf(read) && returnOf(source) >= callOf(newer)),
      );
    this.#work.done += sources.length;
    const position = intAt(this.#order.positions, table.ownerOf(read));
    const distanceOf = (source: number): number => Math.abs(this.#replay.commitPositionOf(source) - position);
    return possible.sort((a, b) => distanceOf(a) - distanceOf(b));
  }

  /** A question always gets the same choice, which keeps what the search has learned about it. */
  #choiceOf(question: Question, answersOf: () => readonly Answer[], premise?: Option): Choice {
    const name = Object.values(question).join();
    const known = this.#choices.get(name);
    if (known !== undefined) return known;
    const choice: Choice = { question, premise, options: [], taken: undefined };
    for (const answer of answersOf()) choice.options.push(this.#optionOf(choice, answer));
    this.#choices.set(name, choice);
    return choice;
  }

  #optionOf(choice: Choice, [kind, fromStep, toStep]: Answer): Option {
    const { table } = this.#problem.history;
    const [first, second] = [table.ownerOf(fromStep), table.ownerOf(toStep)];
    const to = kind === kinds.rw ? this.#points.commitOf(second) : second;
    // The initial value precedes every point, so its arrow demands nothing.
    const from = fromStep === noStep ? to : kind === kinds.rw ? first : this.#points.commitOf(first);
    const dependency = { kind, from: first, to: second, fromStep, toStep };
    this.#work.done += workPerOption;
    return { from, to, choice, dependency, refutations: [], takenAt: 0, proof: undefined };
  }

  /** A read that moves disturbs no other transaction, but a write may. */
  #costOf({ option, moved }: Move): number {
    const { positions } = this.#order;
    if (option.choice.question.type === "source") return 0;
    const target = intAt(positions, option.to);
    return moved.reduce((sum, point) => sum + intAt(this.#writes, point) * (intAt(positions, point) - target), 0);
  }
}
