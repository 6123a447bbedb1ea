/*
 * Says how the programs or the processor of this system differ from those that a plan of native guests has recorded. The
 * guests then make other calls, so its run differs too.
 */

import { type AnyPlan, isGuestPlan } from "../../scenarios/plan/any-plan.ts";
import { type Architecture, architectureOf, type NativePrograms } from "../../scenarios/plan/plan.ts";
import { processor } from "../linux/processor/current.ts";
import { nativeOf } from "../world/target.ts";

/** The architecture on which the native guests of a plan have run, unless it is that of this computer. */
export function otherArchitectureOf(plan: AnyPlan): Architecture | undefined {
  const native = isGuestPlan(plan) ? nativeOf(plan.target) : undefined;
  const recorded = native && architectureOf(native);
  return recorded === processor.names.text ? undefined : recorded;
}

/** The same as a clause. It replaces each other reason for a different run, because all programs and images differ then. */
export function changeOfArchitecture(plan: AnyPlan): string | undefined {
  const other = otherArchitectureOf(plan);
  return other && `the plan ran on ${other}, and this computer is ${processor.names.text}`;
}

/** The same with its consequence and a remedy. */
export function adviceOnArchitecture(plan: AnyPlan): string | undefined {
  const change = changeOfArchitecture(plan);
  const remedy = `replay it on ${otherArchitectureOf(plan)}, or search again here`;
  return change && `${change}, so its faults may hit other steps, and a run that holds confirms no fix; ${remedy}`;
}

/** One clause for each difference between the systems of the two plans. Empty unless both have native guests. */
export function differencesOf(recorded: AnyPlan, present: AnyPlan): readonly string[] {
  const [before, now] = [recorded, present].map((plan) => (isGuestPlan(plan) ? nativeOf(plan.target) : undefined));
  if (before === undefined || now === undefined) return [];
  const change = changeOfArchitecture(recorded);
  return change === undefined ? nativeDifferences(before, now) : [change];
}

function nativeDifferences(recorded: NativePrograms, present: NativePrograms): readonly string[] {
  const lacking = (one: NativePrograms, other: NativePrograms): readonly string[] =>
    one.files.filter(({ hash }) => !other.files.some((each) => each.hash === hash)).map((file) => file.name);
  const names = [...new Set([...lacking(recorded, present), ...lacking(present, recorded)])];
  return [
    ...(names.length === 0 ? [] : [`${names.join(", ")} ${names.length === 1 ? "differs" : "differ"}`]),
    ...(recorded.processor === present.processor
      ? []
      : [`the processor is ${present.processor}, not ${recorded.processor}`]),
  ];
}
