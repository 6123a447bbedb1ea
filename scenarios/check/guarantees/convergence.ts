/*
 * The check of the promise "causal-convergence". workloads/registers/ has its rule for keys. No item replaces another, so
 * lists keep the rule of `durable`.
 */

import { answerWrote, type CompactHistory } from "../../history/operations.ts";
import { storeWorkloads } from "../../workloads/index.ts";
import { CausalOrder } from "../../workloads/registers/causal-order.ts";
import { mergedValuesOf } from "../../workloads/registers/convergence.ts";
import { registers } from "../../workloads/registers/registers.ts";
import { lastReadsOf } from "../../workloads/registers/writes.ts";
import { crashesIn } from "../member-crashes.ts";
import { withRemedies } from "../remedies.ts";
import { type CheckResult, untestedResult } from "../verdict.ts";
import { callsOf } from "../workload-calls.ts";
import { resultOfLostWrites } from "./lost-writes.ts";

const name = "convergence";

export function checkConvergence(history: CompactHistory): CheckResult {
  if (history.revisioned) return untestedResult(name, "it applies only to a store file");
  const calls = callsOf(history, registers);
  const order = new CausalOrder(calls);
  const ofItems = storeWorkloads.flatMap((workload) => workload.finalWritesOf?.(callsOf(history, workload)) ?? []);
  const result = { ...resultOfLostWrites(history, [mergedValuesOf(calls, order), ...ofItems]), name };
  const isCluster = new Set(calls.calls.map(({ member }) => member)).size > 1;
  const crashAt = crashesIn(history).at(-1)?.at ?? -1;
  const [ofOverwrites, ofCrashes] = [
    {
      name: "causal-overwrites",
      isTested: order.hasOverwrite((seen, write) => !isCluster || seen.member !== write.member),
      reason:
        "no node overwrote a value of another node that it had shown, so only a missing key could be a lost write",
    },
    {
      name: "writes-before-crashes",
      isTested: history.ops.some(({ answer, ret }) => answer && answerWrote(answer) === true && ret < crashAt),
      reason: "no member crashed after an acknowledged write",
    },
  ];
  const parts = calls.calls.length === 0 ? [ofCrashes] : [ofOverwrites, ofCrashes];
  return {
    ...result,
    parts: parts.filter(({ isTested }) => isTested).map((part) => part.name),
    untestedParts: parts.filter(({ isTested }) => !isTested).map(({ isTested: _, ...part }) => part),
  };
}

const mergeRemedy =
  'the history does not show that this write had seen the winning one; if your nodes merge concurrent writes, promise "causal-convergence" instead of "durable"';

/** Takes the result of `durable`, and names the other promise at each lost write that it allows. */
export function withMergeRemedy(durable: CheckResult, history: CompactHistory): CheckResult {
  if (history.revisioned) return durable;
  const calls = callsOf(history, registers);
  const order = new CausalOrder(calls);
  const allowed = new Set(
    [...lastReadsOf(calls)]
      .filter(([key, reads]) => reads.every(({ value }) => value === reads[0]?.value && !order.lossBy(key, value)))
      .flatMap(([, reads]) => reads.map(({ op }) => op.id)),
  );
  return withRemedies(durable, (violation) =>
    violation.rule === "lost-write" && allowed.has(violation.calls.at(-1) ?? -1)
      ? { ...violation, remedy: mergeRemedy }
      : violation,
  );
}
