/*
 * Generates the size of a run and the settings of its members. The members get different settings, because the
 * replicated state must not depend on them.
 */
import type { Random } from "../../../../core/index.ts";
import { oneOf, withProbability } from "../../../../scenarios/random-values.ts";
import { type Settings, type StoreSetup, smallLimits } from "../plan.ts";

export function generateSetup(random: Random): StoreSetup {
  const share = random.below(1_000);
  const size = share < 10 ? "large" : share < 40 ? "long" : "short";
  const n1 = generateSettings(random, size);
  return withProbability(random, size === "large" ? 20 : 50)
    ? { size, n1, n2: generateSettings(random, size) }
    : { size, n1 };
}

const limits = Object.entries(smallLimits);

/** Whole paths of core run only when one of these is small. */
const frequentLimits = [
  "keysPerStepMax",
  "readEntriesPerStepMax",
  "thresholdMax",
  "watchRevisionsPerReplyMax",
  "leaseCheckpointMs",
  "watchRepliesMax",
  "tokenTtlSeconds",
];

/** While one of these is small, many calls are refused. */
const rareLimits = ["txnOperationsMax", "answerBytesMax"];

function generateSettings(random: Random, size: StoreSetup["size"]): Settings {
  if (size === "large") {
    const slice = oneOf(random, [100, 1_000]);
    return {
      watchRevisionsPerReplyMax: oneOf(random, [2, 3, 4, 1_000]),
      keysPerStepMax: slice,
      readEntriesPerStepMax: slice,
    };
  }
  const percent = oneOf(random, [5, 25, 50]);
  const settings: { [field: string]: number | boolean } = {};
  for (const [field, values] of limits) {
    if (withProbability(random, frequentLimits.includes(field) ? 60 : rareLimits.includes(field) ? 8 : percent))
      settings[field] = oneOf<number>(random, values);
  }
  if ("leaseCheckpointMs" in settings) settings["leaseCheckpoints"] = true;
  return settings;
}
