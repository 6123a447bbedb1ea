/*
 * A search of the repaired example of `init --core` makes each kind of fault, and raises no false alarm.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { example } from "./core-runs.ts";

test("the example holds after its repair, with simulated messages and with simulated sockets", () => {
  const { folder, search } = example();
  const core = join(folder, "paxos/core.ts");
  writeFileSync(core, readFileSync(core, "utf8").replace("last.sequence ===", "last.sequence >="));
  const ofMessages = search("--search-runs", "40", "--verbose", "--target", "./paxos/messages.ts");
  expect(ofMessages.status, ofMessages.text).toBe(0);
  for (const kind of ["lostMessage", "lateMessage", "repeatedMessage", "repeatedRequest", "powerLoss", "clockDrift"])
    expect(ofMessages.text).toMatch(new RegExp(`\\d ${kind}`));
  const ofSockets = search("crash-recover-all", "--seed", "1", "--target", "./paxos/sockets.ts");
  expect(ofSockets.status, ofSockets.text).toBe(0);
});
