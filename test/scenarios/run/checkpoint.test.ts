/*
 * The steps of a checkpoint, on a scripted cluster of two nodes.
 */
import { expect, test } from "vitest";
import type { AuditedServer } from "../../../scenarios/run/audited.ts";
import { problemAtCheckpoint } from "../../../scenarios/run/checkpoint.ts";
import { launch, ready } from "../../../scenarios/run/work.ts";
import { virtualClock } from "./virtual-clock.ts";

const healthy = { writesFromMs: 0, readyFromMs: 0, isAsked: true, hasCrashes: false, reads: true, commits: true };

function problemsOf(changes: Partial<typeof healthy>): (string | undefined)[] {
  const [cluster, { nowMs, later, run }] = [{ ...healthy, ...changes }, virtualClock()];
  const audited: AuditedServer = {
    failoverMs: 1_000,
    needsOnlyMajority: false,
    survivesKills: true,
    survivesPauses: true,
    writersAmong: (calm) => calm,
    leader: () => ready(1),
    writeAt: (node) => ready(node === 1 && nowMs() >= cluster.writesFromMs ? undefined : "refused"),
    whyNotReady: (node) => ready(node === 1 || nowMs() >= cluster.readyFromMs ? undefined : "starting"),
  };
  const checkpoint = problemAtCheckpoint({
    server: { names: ["n1", "n2"], audited },
    limitMs: 10_000,
    nowMs,
    later,
    isAsked: () => cluster.isAsked,
    hasCrashes: () => cluster.hasCrashes,
    read: () => ready(cluster.reads),
    audit: () => ready(cluster.commits),
  });
  const problems: (string | undefined)[] = [];
  launch(checkpoint, (problem) => problems.push(problem));
  run();
  return problems;
}

test.for([
  [{}, undefined],
  [{ writesFromMs: 7_000, readyFromMs: 14_000 }, undefined],
  [{ readyFromMs: 11_000, isAsked: false }, undefined],
  [{ writesFromMs: 11_000 }, "no write succeeded"],
  [{ readyFromMs: 11_000 }, "n1 was not ready"],
  [{ hasCrashes: true }, "a node had crashed"],
  [{ reads: false }, "a node did not answer, or had not caught up"],
  [{ commits: false }, "a majority took no write"],
] as const)("a checkpoint with %j has the problem %s", ([changes, problem]) => {
  expect(problemsOf(changes)).toEqual([problem]);
});
