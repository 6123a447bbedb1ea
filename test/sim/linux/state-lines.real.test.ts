/*
 * Whole runs of a native node that prints its state for the promise `raft`.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { at, scenario } from "../../../index.ts";
import { runScenario } from "../../../sim.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "./native.ts";

const reason = whyNotNative() ?? (existsSync("/usr/bin/python3") ? undefined : "Debian's python3 is not installed");
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const runWith = (isLeader: string) =>
  runScenario(scenario({ name: "restart", durationMs: 500 }), {
    target: `${join(import.meta.dirname, "stores/state-lines.mjs")}:isLeader=${isLeader}`,
    faults: [at(100).kill("n1"), at(200).restart("n1")],
    out: temporaryFolder(),
  });

test("the rules follow a node across its restart, and its log lacks the lines", async () => {
  const [run] = await runWith("true");
  expect(run?.failure).toContain("n1 was in term 2, but after its restart it is in term 1");
  expect(run?.failure).not.toContain("faultline-raft");
});

test("a wrong line is a usage error", async () => {
  await expect(runWith("1")).rejects.toThrow(
    /state-lines.mjs.*: a state line of n1 is wrong: isLeader is .*\n.*"id":1/,
  );
});
