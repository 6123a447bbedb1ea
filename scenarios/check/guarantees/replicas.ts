/*
 * Compares members with each other. Members with the same revision and the same compact revision must have the same
 * hash. At the end of a run all members must have the same revision.
 */

import { counted } from "../../../core/text.ts";
import { compareText } from "../../history/operations.ts";
import type { CheckContext } from "../context.ts";
import { type CheckResult, resultOf, type Violation } from "../verdict.ts";

interface Sample {
  readonly member: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
  readonly calls: readonly number[];
}

export function checkReplicas(context: CheckContext): CheckResult {
  const samples: Sample[] = [];
  const finals = new Map<string, number>();
  let final = false;
  for (const { event } of context.history.clusterEvents) {
    if (event.type === "phase" && event.phase === "final") final = true;
    if (event.type !== "replica") continue;
    const { revision, compactRevision, hash } = event;
    samples.push({ member: event.member, revision, compactRevision, hash, calls: [] });
    if (final) finals.set(event.member, revision);
  }
  for (const op of context.history.ops) {
    if (op.answer?.op !== "hashKv" || op.step.source.op !== "hashKv") continue;
    const { hashRevision, compactRevision, hash } = op.answer;
    // etcd before 3.6 does not say which revision it has hashed.
    const revision = hashRevision || op.step.source.revision;
    if (revision > 0) samples.push({ member: op.member, revision, compactRevision, hash, calls: [op.id] });
  }
  const violations: Violation[] = [];
  const first = new Map<string, Sample>();
  for (const sample of samples) {
    const state = `${sample.revision}/${sample.compactRevision}`;
    const other = first.get(state);
    if (other === undefined) first.set(state, sample);
    else if (other.hash !== sample.hash) {
      violations.push({
        rule: "replica-hash",
        text: `${other.member} and ${sample.member} have different data at revision ${sample.revision} (compacted to ${sample.compactRevision}): hash ${other.hash} and ${sample.hash}`,
        calls: [...other.calls, ...sample.calls],
        watches: [],
      });
    }
  }
  const ends = [...finals].sort(([a], [b]) => compareText(a, b));
  const expected = Math.max(...ends.map(([, revision]) => revision));
  for (const [member, revision] of ends) {
    // Other clients go on writing while the members are asked.
    let reached = revision;
    while (reached < expected && context.history.otherRevisions.has(reached + 1)) reached++;
    if (reached === expected) continue;
    violations.push({
      rule: "replica-behind",
      text: `${member} ended at revision ${revision}; expected ${expected}, which other members reached`,
      member,
      calls: [],
      watches: [],
    });
  }
  return resultOf(
    "replicas",
    violations,
    samples.length,
    counted(samples.length, "hash of a member agrees", "hashes of members agree"),
  );
}
