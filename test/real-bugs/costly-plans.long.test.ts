/*
 * Replays the kept plans of other servers that take minutes to compile or to run.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";

test.for<[string, RegExp]>([
  ["raft-kv-snapshot-loop", /majority-stuck \(the log says: raft: failed to get log/],
  ["nats-reset", /unreachable: Reset clustered state/],
])("the plan %s shows its bug", { timeout: buildMsMax }, async ([name, finding], { skip }) => {
  skip(whyNoGo() !== undefined, whyNoGo());
  const plan = join(import.meta.dirname, `${name}.json`);
  const { code, stdout } = await printedBy(() => run(["replay", plan, "--verbose", "--out", temporaryFolder()]));
  expect([code, stdout]).toEqual([1, expect.stringMatching(finding)]);
});
