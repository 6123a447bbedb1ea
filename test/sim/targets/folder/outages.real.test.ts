/*
 * What each fault at a point of a service does, in single runs.
 */

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import type { PointFault } from "../../../../scenarios/plan/folder-plan.ts";
import type { Plan } from "../../../../scenarios/plan/plan.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { testedTooLittle } from "../../../../scenarios/verdict/command-verdict.ts";
import { findingsOf } from "../../../../scenarios/verdict/signature/signatures.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { whyNotNative } from "../../linux/native.ts";
import { client, counterFiles } from "./counter-service.ts";
import { folderWith } from "./scripts.ts";

type Files = { readonly [name: string]: string };
type First = Omit<PointFault, "during" | "point">;

/** The check fails with the requests that the service has got. */
async function runOf(change: (baseline: Plan) => Plan, files: Files) {
  const eventually_a = client("echo got $(</notes/log); exit 1");
  const guest = await guestOfTarget(folderWith({ ...counterFiles(), eventually_a, ...files }));
  assert(guest?.kind === "folder");
  const [plan] = baselinesOf(keptFolder(guest.folder), 1);
  assert(plan !== undefined);
  return (await runOnGuests(subjectOf(guest).complete(change(plan)))).result;
}

async function causesUnder(change: (baseline: Plan) => Plan, files: Files): Promise<string[]> {
  const result = await runOf(change, files);
  const causes =
    result.verdict === "violated" ? findingsOf(result).map(({ cause }) => cause.replace(/^.*?_a: /, "")) : [];
  if (result.verdict === "unknown" && !testedTooLittle(result) && doubtsIn(result).length === 0) return ["unknown"];
  return [
    ...causes,
    ...doubtsIn(result).map(({ reason }) => `doubt: ${/plain delay|ends early|long outage/.exec(reason)?.[0]}`),
  ];
}

/** The fault hits the first point of its machine. */
const withFirst = (fault: First) => (plan: Plan) =>
  withCommands(plan, { pointFaults: [{ ...fault, during: "drivers", point: 1 }] });

const causesOf = (fault: First, files: Files) => causesUnder(withFirst(fault), files);

const withLongRound = (plan: Plan): Plan => ({
  ...plan,
  faults: [{ atMs: 500, fault: { fault: "pause", target: "db" } }],
  phases: { ...plan.phases, safetyMs: 70_000 },
});

const driver = (text: string): Files => ({ singleton_driver_a: client(text) });
const skew = "ask now; ((reply - EPOCHSECONDS > 70)) && ask ahead";
const longPause = { by: "pause", node: "db", forMs: 75_000 } as const;

const lack = whyNotNative();
describe.skipIf(lack)(`a fault of a service${lack ? ` (${lack})` : ""}`, () => {
  test.each<[string, First, Files, string]>([
    ["a lost reply has had its effect", { by: "lostReply", node: "db" }, {}, "got first retry, after a lost reply"],
    [
      "a kill before the request refuses the first attempt",
      { by: "kill", node: "db", atUs: 0, forMs: 10_000 },
      driver("ask first || { sleep 11; ask retry; }"),
      "got retry, after a kill",
    ],
    ["a retry overtakes its request", { by: "lateRequest", node: "test" }, {}, "got retry first, after a late request"],
    [
      "a pause holds its send back for its whole length",
      { ...longPause, node: "worker" },
      { ...counterFiles("sleep 7; ask stale"), ...driver("sleep 70; ask newer") },
      "got newer stale, after a pause",
    ],
    [
      "only the commands reach a service that has lost its peers",
      { by: "peerPartition", node: "db" },
      { ...counterFiles("sleep 7; ask peer"), ...driver("ask first && sleep 5 && ask second") },
      "got first second, after a partition",
    ],
    [
      "a service has more than a few seconds after SIGTERM",
      { by: "shutDown", node: "worker" },
      counterFiles("[ -e /notes/log ] || { trap 'sleep 20; ask last; exit' TERM; sleep 7; : >file; }"),
      "got first last, after SIGTERM",
    ],
    [
      "stopMs gives a service more time",
      { by: "shutDown", node: "worker" },
      {
        ".env": "stopMs=60000",
        ...counterFiles("[ -e /notes/log ] || { trap 'sleep 50; ask last; exit' TERM; sleep 7; : >file; }"),
      },
      "got first last, after SIGTERM",
    ],
    [
      "a clock is wrong for ten seconds",
      { by: "clockJump", node: "db", jumpMs: 75_000 },
      driver(`ask first; ${skew}; sleep 11; ${skew}; true`),
      "got first now ahead now, after a clock jump",
    ],
    [
      "a clock stays wrong for the length of its fault",
      { by: "clockJump", node: "db", jumpMs: 75_000, forMs: 330_000 },
      driver(`ask first; sleep 320; ${skew}; sleep 11; ${skew}; true`),
      "got first now ahead now, after a clock jump",
    ],
    [
      "a command that stops the faults also sets the clock right",
      { by: "clockJump", node: "db", jumpMs: 75_000 },
      driver(`ask first; $ANTITHESIS_STOP_FAULTS 60; sleep 1; ${skew}; true`),
      "got first now, after a clock jump",
    ],
    [
      "an outage does not count against commandMs",
      longPause,
      { ".env": "commandMs=5000", ...driver("{ echo first >&3; read <&3; } 3<>/dev/tcp/db/8000; ask second") },
      "got first second, after a pause",
    ],
    [
      "a driver may give up during a long outage",
      longPause,
      driver("ask first; sleep 30; echo enough; exit 1"),
      "got first, after a pause",
    ],
  ])("%s", async (_, fault, files, cause) => {
    expect(await causesOf(fault, files)).toEqual([cause]);
  });

  test.each([
    [
      "expired data is a doubt",
      "echo $EPOCHSECONDS >/notes/t",
      "((EPOCHSECONDS < $(</notes/t) + 100))",
      ["doubt: plain delay"],
    ],
    [
      "expired data with another number is a doubt too",
      "echo $EPOCHSECONDS >/notes/t; sleep 1; ask a || ask a; true",
      "((EPOCHSECONDS < $(</notes/t) + 100)) || { echo found $(wc -l </notes/log); exit 1; }",
      ["doubt: plain delay"],
    ],
    ["a failure that needs no delay stays", ":", "echo wrong; exit 1", ["wrong, after rounds of faults"]],
    [
      "a driver without an answer may give up in any words, and leave its work out",
      "sleep 1; ask a || { sleep 75; echo enough; exit 1; }; : >/notes/paid",
      "[ -e /notes/paid ]",
      ["doubt: ends early"],
    ],
  ])("in a long round, %s", async (_, text, check, causes) => {
    expect(await causesUnder(withLongRound, { ...driver(text), eventually_a: client(check) })).toEqual(causes);
  });

  test.each<[string, First, number]>([
    ["clockBack", { by: "clockJump", node: "db", jumpMs: -75_000 }, 0],
    ["lateRequest", { by: "lateRequest", node: "test", forMs: 75_000 }, 75_000],
    ["peerPartition", { by: "peerPartition", node: "db" }, 10_000],
  ])("%s counts once, with its length", async (kind, fault, lengthMs) => {
    const { tally } = await runOf(withFirst(fault), counterFiles("sleep 7; ask peer"));
    expect([tally?.faults, tally?.longestOutageMs]).toEqual([{ [kind]: 1 }, lengthMs]);
  });

  test.each([
    ["gave up: it is still stale", []],
    ["wrote 2, read 1; sleep 20", ["doubt: long outage"]],
    ["charged twice after a timeout", ["charged twice after a timeout, after a partition"]],
    ["assertion failed", ["assertion failed, after a partition"]],
  ])("a driver gets an answer in a long outage, and says: %s", async (message, causes) => {
    const files = { ...driver(`ask first; sleep 30; ask again; echo ${message}; exit 1`), eventually_a: "true" };
    expect(await causesOf({ ...longPause, by: "peerPartition" }, files)).toEqual(causes);
  });

  test("a driver may give up while a service is still shutting down", async () => {
    const files = { ...counterFiles("trap 'sleep 25; exit' TERM; sleep 7; : >file"), ...driver("sleep 20; exit 75") };
    const result = await runOf(withFirst({ by: "shutDown", node: "worker" }), { ...files, eventually_a: "true" });
    expect(result).toMatchObject({ verdict: "holds", excused: { "gave up": 1 } });
  });

  test("a long outage excuses no complaint about an answer after its repair", async () => {
    const files = { ...driver("ask first; sleep 80; ask again; echo sold twice; exit 1"), eventually_a: "true" };
    expect(await causesOf(longPause, files)).toEqual(["sold twice, after a pause"]);
  });
});
