/*
 * The reports of Faultline's core with a planted bug are true. The rows cover the kinds of faults and of evidence.
 */
import { expect, test } from "vitest";
import type { clusterScope } from "../../sim/scopes/cluster/scope.ts";
import { repetitions } from "../kit/repetitions.ts";
import { expectTrueSteps } from "../worlds/true-steps.ts";
import { readBugs } from "./command/planted-bugs.ts";
import { loadSources } from "./load-sources.ts";

const bugs = readBugs();
/** Without invariants, the rarest of these bugs shows in about one seed of five. */
const seedsMax = 30;

// Without invariants, a run goes on until its clients see the harm.
const rows = [
  ["applied-index-left-behind", "crash-recover-all", "with"],
  ["checksums-are-not-verified", "bit-rot-in-log", "without"],
  ["followers-skip-permissions", "users-and-roles", "without"],
  ["watch-misses-events-of-snapshot", "slow-follower-snapshot", "without"],
  ["applied-index-left-behind", "crash-recover-all", "without"],
  ["applied-before-committed", "leader-cut-off", "with"],
  ["damaged-record-is-served", "bit-rot-in-backend", "without"],
  ["recovering-member-votes", "stale-during-election", "without"],
  ["range-end-is-included", "mixed-everything", "without"],
  ["read-index-is-capped-at-own-log", "slow-disks", "without"],
] as const;

test.for(rows.slice(0, repetitions({ short: 4, full: rows.length })))(
  "the report of %s in %s is true, %s invariants",
  ([name, scenario, invariants]) => {
    const bug = bugs.find((it) => it.name === name) ?? expect.unreachable(`no bug is named ${name}`);
    const scope = loadSources<{ clusterScope: typeof clusterScope }>(
      "sim/scopes/cluster/scope.ts",
      bug,
      {},
    ).clusterScope;
    for (let seed = 1; seed <= seedsMax; seed++) {
      const run = scope.explain(scope.generate({ scenario, seed }), {
        verify: false,
        invariants: invariants === "with",
      });
      expectTrueSteps(run, `seed ${seed}`);
      if (run.verdict === "violated") return;
    }
    expect.unreachable(`none of ${seedsMax} seeds shows the bug`);
  },
);
