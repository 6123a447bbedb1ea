/*
 * Puts the refutation of a search into words. It becomes a row of conclusions about the order, each with the reason why
 * its alternatives are impossible, and then the cycle that these conclusions close.
 */
import { unreachable } from "../../../../core/index.ts";
import type { Case, Choice, Option, Question, Refutation } from "./choices.ts";
import { anomalyOfCycle, type IsolationAnomaly, reasonsText, ruleOf, wordsOf } from "./explain.ts";
import { type Dependency, kinds, noStep } from "./graph.ts";
import { anomalies } from "./levels.ts";
import { noEdge } from "./points.ts";
import type { Problem } from "./replay.ts";
import { itemAt } from "./table.ts";

/** A longer argument is cut. The anomaly still lists all of its transactions. */
const linesMax = 40;

/** Returns the anomaly for a refutation without guesses. */
export function anomalyOfRefutation(problem: Problem, refutation: Refutation): IsolationAnomaly {
  const { history, level } = problem;
  const { facts, transactions } = partsOf(problem, refutation);
  const calls = [...transactions].map(history.idOf).sort((a, b) => a - b);
  const argument: string[] = [];
  for (const line of linesOfProof(problem, facts, refutation)) {
    if (argument.push(line) <= linesMax) continue;
    argument[linesMax] = `… The whole argument has ${calls.length} transactions, which --json lists.`;
    break;
  }
  let last = refutation;
  while ("cases" in last && last.cases.length > 0) last = mainCaseOf(last.cases).refutation;
  if ("cases" in last) {
    const text = `no order of the transactions explains their reads: ${questionText(problem, last.choice)}`;
    return { rule: "unexplained-reads", text, calls, argument };
  }
  const cycle = dependenciesOf(problem, last.cycle);
  // The last cycle alone can look like an anomaly of a weaker level, which the history meets.
  const named = ruleOf(history, cycle);
  const plain = anomalies[named][0] === level.isolation ? named : "unexplained-reads";
  const rule = ({ any: plain, session: "session-cycle", "real-time": "real-time-cycle" } as const)[level.order];
  return { ...anomalyOfCycle(history, cycle, rule), calls, argument };
}

/** The proven options on which a refutation rests, in the order of their proofs, and all transactions that it needs. */
function partsOf(problem: Problem, root: Refutation) {
  const { table } = problem.history;
  const facts = new Map<Option, readonly Case[]>();
  const transactions = new Set<number>();
  const parts = new Set<Refutation | Option>([root]);
  const addChoice = ({ question, premise }: Choice, cases: readonly Case[]): void => {
    for (const step of stepsOf(question)) if (step !== noStep) transactions.add(table.ownerOf(step));
    for (const { refutation } of cases) parts.add(refutation);
    if (premise !== undefined) parts.add(premise);
  };
  for (const part of parts) {
    if ("cycle" in part) {
      for (const link of part.cycle) if (typeof link !== "number") parts.add(link);
      for (const { from, toStep } of dependenciesOf(problem, part.cycle)) {
        transactions.add(from);
        if (toStep !== noStep) transactions.add(table.ownerOf(toStep));
      }
    } else if ("cases" in part) addChoice(part.choice, part.cases);
    else if (part.proof !== undefined) {
      facts.set(part, part.proof);
      addChoice(part.choice, part.proof);
    }
  }
  return { facts: [...facts].sort(([a], [b]) => a.takenAt - b.takenAt), transactions };
}

const stepsOf = ({ type: _, ...steps }: Question): number[] => Object.values(steps);

/** The longest case comes last, as the conclusion from the others. That keeps the nesting low. */
const mainCaseOf = (cases: readonly Case[]): Case =>
  cases.reduce((a, b) => (a.refutation.size >= b.refutation.size ? a : b));

function* linesOfProof(
  problem: Problem,
  facts: readonly (readonly [Option, readonly Case[]])[],
  refutation: Refutation,
): Generator<string> {
  for (const [option, others] of facts) yield* linesOfConclusion(problem, option, others);
  yield* linesOfRefutation(problem, refutation);
}

function* linesOfRefutation(problem: Problem, refutation: Refutation): Generator<string> {
  if ("cycle" in refutation) {
    yield `That closes a cycle: ${reasonsText(problem.history, dependenciesOf(problem, refutation.cycle))}.`;
  } else if (refutation.cases.length === 0) yield `But ${questionText(problem, refutation.choice)}.`;
  else {
    const main = mainCaseOf(refutation.cases);
    const others = refutation.cases.filter((it) => it !== main);
    yield* linesOfConclusion(problem, main.option, others);
    yield* linesOfRefutation(problem, main.refutation);
  }
}

function* linesOfConclusion(problem: Problem, conclusion: Option, others: readonly Case[]): Generator<string> {
  yield `${questionText(problem, conclusion.choice).replace(/^./, (first) => first.toUpperCase())}.`;
  for (const { option, refutation } of others) {
    const supposed = optionText(problem, option);
    if ("cycle" in refutation && refutation.cycle[0] === option) {
      const way = dependenciesOf(problem, refutation.cycle.slice(1));
      yield `  It cannot be that ${supposed}: ${reasonsText(problem.history, way)}.`;
    } else {
      yield `  Suppose that ${supposed}.`;
      for (const line of linesOfRefutation(problem, refutation)) yield `    ${line}`;
    }
  }
  yield `  So ${optionText(problem, conclusion)}.`;
}

function questionText({ history, level }: Problem, { question, options }: Choice): string {
  const { name, read, wrote, written } = wordsOf(history);
  switch (question.type) {
    case "source": {
      const count = `${options.length || "no"} possible ${options.length > 1 ? "sources" : "source"}`;
      const within = level.order === "real-time" ? " that real time allows" : "";
      const after =
        question.newer === noStep
          ? ""
          : ` after the write of ${written(question.newer)} by ${name(question.newer)} had returned`;
      return `${name(question.read)} ${read(question.read)}${after}, and that value has ${count}${within}`;
    }
    case "rival": {
      const source = question.source === noStep ? "its initial value" : `which ${name(question.source)} wrote`;
      return `${name(question.read)} ${read(question.read)}, ${source}, so the write of ${written(question.rival)} by ${name(question.rival)} does not lie between the two`;
    }
    case "overlap":
      return `${name(question.write)} ${wrote(question.write)}, and ${name(question.rival)} wrote that key too, so one of them has the other in its snapshot`;
    default:
      return unreachable(question);
  }
}

function optionText({ history }: Problem, { dependency: { kind, fromStep, toStep } }: Option): string {
  const { name } = wordsOf(history);
  if (fromStep === noStep) return `${name(toStep)} read the initial value`;
  if (kind === kinds.wr) return `${name(toStep)} read the write of ${name(fromStep)}`;
  return `${name(fromStep)} ${kind === kinds.rw ? "read" : "wrote"} before ${name(toStep)} wrote`;
}

/** Joins the edges that lead through hubs. */
function dependenciesOf({ versions: { graph } }: Problem, way: readonly (Option | number)[]): Dependency[] {
  const dependencies: Dependency[] = [];
  let first = noEdge;
  for (const link of way) {
    if (typeof link !== "number") dependencies.push(link.dependency);
    else if (link !== noEdge) {
      if (graph.kinds[link] !== kinds.onward) first = link;
      if (itemAt(graph.tos, link) < graph.transactions) dependencies.push(graph.dependencyOf(first, link));
    }
  }
  return dependencies;
}
