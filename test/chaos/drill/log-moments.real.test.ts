import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { followLog } from "../../../chaos/drill/faults/log-moments.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";

test.each([
  ["Faultline", ["compacted Raft logs"]],
  ["etcd 3.4 and 3.5", ["saved snapshot", "compacted Raft logs"]],
  ["etcd 3.6 and 3.7", ["saved snapshot to disk", "saved database snapshot to disk"]],
])("each compaction of the log of %s is one moment", async (_program, messages) => {
  const file = join(temporaryFolder(), "log");
  let moments = 0;
  onTestFinished(followLog(file, "logCompacted", () => moments++));
  const lines = messages.map((msg) => `${JSON.stringify({ level: "info", msg })}\n`);
  appendFileSync(file, lines.join("").repeat(3));
  await waitUntil(() => moments > 0, "the moments");
  expect(moments).toBe(3);
});
