/*
 * Replays the plan of native guests on a system whose programs or processor differ from the recorded ones. The guests then
 * make other calls, so the same seed is only one schedule among many.
 */
import type { AnyPlan } from "../../scenarios/plan/any-plan.ts";
import type { NativePrograms } from "../../scenarios/plan/plan.ts";
import type { RunResult } from "../../scenarios/run.ts";
import { isGuestPlan, nativeOf } from "../guest/world/target.ts";

const furtherSchedulesMax = 8;

/** One clause for each difference between the systems of the two plans. Empty unless both have native guests. */
export function differencesOf(recorded: AnyPlan, present: AnyPlan): readonly string[] {
  const [before, now] = [recorded, present].map((plan) => (isGuestPlan(plan) ? nativeOf(plan) : undefined));
  return before && now ? nativeDifferences(before, now) : [];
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

/** Returns the first run that does not hold, or else the run with the plan's own seed. */
export async function runFurtherSchedules(
  plan: AnyPlan,
  run: (plan: AnyPlan) => Promise<RunResult<AnyPlan>>,
  tell: (line: string) => void,
): Promise<RunResult<AnyPlan>> {
  const own = await run(plan);
  if (own.verdict !== "holds" || !isGuestPlan(plan)) return own;
  tell(`the plan holds here; trying up to ${furtherSchedulesMax} further schedules of it`);
  for (let further = 1; further <= furtherSchedulesMax; further++) {
    const result = await run({ ...plan, seed: (plan.seed + further) % 2 ** 32 });
    if (result.verdict !== "holds") return result;
  }
  return own;
}
