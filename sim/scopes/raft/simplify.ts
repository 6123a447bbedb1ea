/*
 * Simpler setups and steps that the shrinking of a raft plan tries.
 */
import type { Random } from "../../../core/raft-only.ts";
import { oneOf, someOf, withProbability } from "../../../scenarios/random-values.ts";
import { generateSetup } from "./generate/setup.ts";
import { memberCount, type RaftSetup, setupShape } from "./plan/setup.ts";
import type { RaftStep } from "./plan/step.ts";

const amountMax = 100;

export function simplerSetups(setup: RaftSetup): readonly RaftSetup[] {
  const { voters, learners, spares, finalCheck } = setup;
  const simpler: readonly Partial<RaftSetup>[] = [
    ...(finalCheck === "none" ? [] : [{ finalCheck: "none" as const }]),
    ...(spares > 0 ? [{ spares: spares - 1 }] : []),
    ...(learners > 0 ? [{ learners: learners - 1 }] : []),
    ...(voters > 3 ? [{ voters: 3 }] : []),
    ...(["slowDisks", "recovery", "clocks"] as const).flatMap((name) => (setup[name] ? [{ [name]: false }] : [])),
  ];
  return simpler.map((fields) => ({ ...setup, ...fields })).filter(isValid);
}

/** Changes one setting, or the first role of one member. That can replace a membership change, or a long wait. */
export function similarSetup(setup: RaftSetup, random: Random): RaftSetup {
  const { voters, learners, spares } = setup;
  const { config, ...fields } = generateSetup(random);
  const oneField = (values: object): object => Object.fromEntries(someOf(random, Object.entries(values), 1));
  const roles = oneOf<Partial<RaftSetup>>(random, [
    { voters: voters + 1, learners: learners - 1 },
    { voters: voters + 1, spares: spares - 1 },
    { learners: learners + 1, spares: spares - 1 },
    { voters: voters - 1, learners: learners + 1 },
  ]);
  const change = oneOf<object>(random, [roles, oneField(fields), { config: { ...setup.config, ...oneField(config) } }]);
  const similar = { ...setup, ...change };
  return isValid(similar) ? similar : setup;
}

const isValid = (setup: RaftSetup): boolean => setupShape(setup, "") === undefined;

/** The sum of similar steps, the first step at another member, or one step that has the effect of many messages. */
export function standIn(steps: readonly RaftStep[], setup: RaftSetup, random: Random): RaftStep {
  const [first] = steps;
  const anyMember = (): string => `n${1 + random.below(memberCount(setup))}`;
  const member = anyMember();
  if (first !== undefined && withProbability(random, 40)) return sumOf(first, steps, random);
  if (first !== undefined && "member" in first && withProbability(random, 20)) return { ...first, member };
  const { electionTicks } = setup.config;
  const ticks = oneOf(random, [1, 2, electionTicks, 2 * electionTicks, 4 * electionTicks]);
  return oneOf<RaftStep>(random, [
    { step: "settle" },
    { step: "settle" },
    { step: "run", ticks },
    { step: "run", ticks },
    { step: "tick", member, ticks },
    { step: "partition", members: [member] },
    { step: "cut", member, to: anyMember() },
    { step: "transfer", member, to: anyMember() },
  ]);
}

/** Adds the amounts of the steps that are like the first. The amount of a single step changes at random. */
function sumOf(first: RaftStep, steps: readonly RaftStep[], random: Random): RaftStep {
  const similar = steps.filter(({ step }) => step === first.step);
  if ("changes" in first)
    return { ...first, changes: similar.flatMap((step) => ("changes" in step ? step.changes : [])) };
  const sum = similar.reduce((total, step) => total + amountOf(step), 0);
  return withAmount(first, Math.min(amountMax, similar.length > 1 ? sum : 1 + random.below(2 * sum)));
}

/** Adds the ticks of two steps of one kind. */
export function merged(first: RaftStep, second: RaftStep): RaftStep | undefined {
  const sum = amountOf(first) + amountOf(second);
  return first.step === second.step && "ticks" in first && sum <= amountMax ? withAmount(first, sum) : undefined;
}

/** The step with half of its amount, or with one less. */
export function simplerSteps(step: RaftStep): readonly RaftStep[] {
  const amount = amountOf(step);
  return amount > 1 ? [withAmount(step, amount >> 1), withAmount(step, amount - 1)] : [];
}

/** A step without an amount becomes `settle`. */
function withAmount(step: RaftStep, amount: number): RaftStep {
  if ("ticks" in step) return { ...step, ticks: amount };
  if ("writes" in step) return { ...step, writes: amount };
  return "commands" in step ? { ...step, commands: amount } : { step: "settle" };
}

const amountOf = (step: RaftStep): number =>
  "ticks" in step ? step.ticks : "writes" in step ? step.writes : "commands" in step ? step.commands : 1;
