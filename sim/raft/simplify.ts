/*
 * Simpler setups and steps that the shrinking of a raft plan tries.
 */
import type { Random } from "../../core/raft-only.ts";
import { oneOf, withProbability } from "../../scenarios/random-values.ts";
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
  return simpler.map((fields) => ({ ...setup, ...fields })).filter((one) => setupShape(one, "") === undefined);
}

/** The sum of similar steps, or a step that lets time pass and messages arrive. */
export function standIn(steps: readonly RaftStep[], setup: RaftSetup, random: Random): RaftStep {
  const [first] = steps;
  if (first !== undefined && withProbability(random, 40)) return sumOf(first, steps, random);
  const { electionTicks } = setup.config;
  const ticks = oneOf(random, [1, 2, electionTicks, 2 * electionTicks, 4 * electionTicks]);
  const member = `n${1 + random.below(memberCount(setup))}`;
  return oneOf<RaftStep>(random, [
    { step: "settle" },
    { step: "settle" },
    { step: "run", ticks },
    { step: "run", ticks },
    { step: "tick", member, ticks },
    { step: "partition", members: [member] },
  ]);
}

/** Adds the amounts of the steps that are like the first. The amount of a single step changes at random. */
function sumOf(first: RaftStep, steps: readonly RaftStep[], random: Random): RaftStep {
  const similar = steps.filter(({ step }) => step === first.step);
  const sum = similar.reduce((total, step) => total + amountOf(step), 0);
  const amount = Math.min(amountMax, similar.length > 1 ? sum : 1 + random.below(2 * sum));
  if ("ticks" in first) return { ...first, ticks: amount };
  if ("writes" in first) return { ...first, writes: amount };
  return "commands" in first ? { ...first, commands: amount } : { step: "settle" };
}

const amountOf = (step: RaftStep): number =>
  "ticks" in step ? step.ticks : "writes" in step ? step.writes : "commands" in step ? step.commands : 1;
