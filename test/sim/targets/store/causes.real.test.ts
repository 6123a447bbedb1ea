/*
 * The causes of the mistakes of a tiny Go server. No two mistakes share a cause, and each keeps its cause.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { PlannedFault } from "../../../../scenarios/plan/faults/faults.ts";
import { at } from "../../../../scenarios/plan/faults/timeline.ts";
import { findingsOf } from "../../../../scenarios/verdict/signature/signatures.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { expectTrueSteps } from "../../../worlds/true-steps.ts";
import { buildMsMax, whyNoGo } from "../../go/go.ts";

const file = join(import.meta.dirname, "tiny-store/tiny.mjs");
const kill = [at(300).kill("n1"), at(400).restart("n1")];
const otherFaults = [at(100).pause("n1"), at(200).resume("n1"), at(500).powerLoss("n1"), at(700).restart("n1")];

async function runOf(server: string, faults: readonly PlannedFault[], seed = 1) {
  const subject = subjectOf((await guestOfTarget(`${file}:server=${server}`)) ?? expect.unreachable());
  // The audit of restarts would free what a node has leaked.
  return guestScope.explain({ ...subject.planOf(subject.searched, 1), seed, faults, audits: ["majority"] });
}

const causesOf = async (...run: Parameters<typeof runOf>) => findingsOf(await runOf(...run)).map(({ cause }) => cause);

const halt = (signs: string) =>
  ["progress: no-progress", "majority: majority-stuck", "final-reads: no answer within N ms"].map(
    (rule) => `${rule} (${signs})`,
  );

const expected: { readonly [server: string]: readonly unknown[] } = {
  "goroutine-leak": ["leaks: goroutine-leak: main.hold.func1 [chan send]"],
  "second-leak": ["leaks: goroutine-leak: main.hold.func2 [chan send]"],
  "file-leak": ["leaks: file-leak: config"],
  "open-files": ["leaks: file-leak: uploadN"],
  "socket-leak": [expect.stringMatching(/^leaks: socket-leak: port \d+$/)],
  "memory-leak": ["leaks: memory-leak: main.hold"],
  "copy-leak": ["leaks: memory-leak: main.copies"],
  recovers: [
    expect.stringMatching(
      /^member-logs: survived-panic: assignment to entry in nil map at main\.fail \(\w+\.go:\d+\)$/,
    ),
  ],
  deadlock: halt("blocked in main.answer"),
  waits: halt("blocked in main.answer, main.fail"),
  "gives-up": halt("the log says: error: the index does not match the log; blocked in main.answer, main.fail"),
  "port-error": ["members-stay-up: error: port-error in config"],
  "index-error": ["members-stay-up: error: index-error in config"],
};

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("each mistake has causes of its own, and true steps", async () => {
    const all: string[] = [];
    for (const [server, causes] of Object.entries(expected)) {
      // A restart would free the few sockets of the clients that have connected before it.
      const run = await runOf(server, server === "socket-leak" ? [] : kill);
      const found = findingsOf(run).map(({ cause }) => cause);
      expectTrueSteps(run, server);
      expect.soft(found, server).toEqual(causes);
      all.push(...found);
    }
    expect(all).toEqual([...new Set(all)]);
  });

  test.for(["second-leak", "port-error", "recovers", "waits"])(
    "%s keeps its causes under other faults",
    async (server) => {
      expect(await causesOf(server, otherFaults, 2)).toEqual(expected[server]);
    },
  );

  test("a run reports each of its leaks, with the limit that it has passed", async () => {
    const findings = findingsOf(await runOf("goroutine-leak+second-leak", []));
    expect(findings.map(({ cause }) => [cause])).toEqual([expected["goroutine-leak"], expected["second-leak"]]);
    expect(findings[0]?.violation.text).toMatch(/more than limits: \{ goroutines: 40 \} allows; if it is a pool/);
  });

  test("a watchdog that takes the skipped time for a stall is no crash", async () => {
    const { verdict, untested } = await runOf("pool+watchdog", []);
    expect(verdict).toBe("holds");
    expect(untested).toContainEqual(
      expect.objectContaining({ reason: expect.stringContaining("skipped time: fatal: stalled") }),
    );
  });

  test.for(["garbage", "cache", "timers", "expiry", "pool", "large-pool"])("%s is no leak", async (server) => {
    const { checks, untested = [] } = await runOf(server, []);
    expect(checks.find(({ name }) => name === "leaks")).toMatchObject({ verdict: "holds", judged: 1 });
    expect(untested.filter(({ name }) => name === "leaks")).toEqual([]);
  });
});
