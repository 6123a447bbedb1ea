/*
 * The verdicts on an ordinary test suite, in single runs, and the messages of `faultline test`.
 */

import assert from "node:assert";
import { appendFileSync, cpSync, readdirSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import type { PointFaultKind } from "../../../../scenarios/plan/folder-plan.ts";
import { folderIn } from "../../../../scenarios/plan/plan.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { interruptions, lateExcuses } from "../../../../scenarios/targets/folder/suite/excuses.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { writeFolder } from "../../../../sim/cli/generated/folder-search.ts";
import { generateSuiteFolder, type SuiteFlags } from "../../../../sim/cli/test/suite-folder.ts";
import { defaultMode } from "../../../../sim/scopes/scope.ts";
import { keptFolder } from "../../../../sim/targets/folder/subject.ts";
import { guestOfTarget } from "../../../../sim/targets/guest-targets.ts";
import { runOnGuests } from "../../../../sim/targets/scope.ts";
import { subjectOf } from "../../../../sim/targets/subject-of.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { whyNotNative } from "../../linux/native.ts";

function enter(folder: string): void {
  const start = process.cwd();
  process.chdir(folder);
  onTestFinished(() => process.chdir(start));
}

async function shopWith(tests: string, bug: string, flags: Partial<SuiteFlags> = {}) {
  const [project, kept] = [temporaryFolder(), temporaryFolder()];
  cpSync(join(import.meta.dirname, "suite"), project, { recursive: true });
  enter(project);
  if (tests.startsWith("job")) appendFileSync("Procfile", "worker: python3 -IS shop.py worker\n");
  const set = [`BUG=${bug}`, "PATH=/usr/bin"];
  writeFolder(kept, generateSuiteFolder(["./tests", ...tests.split(" ")], { commandS: 120, set, ...flags }));
  const guest = await guestOfTarget(kept);
  assert(guest?.kind === "folder");
  const [plan] = baselinesOf(keptFolder(guest.folder), 1).map((it) => subjectOf(guest).complete(it));
  assert(plan);
  const { result, reached } = await runOnGuests(plan, defaultMode, {});
  const points = reached.survey?.points ?? [];
  /** The fault hits the first step that begins with these words, or else the last point of `db`. */
  const under = async (by: PointFaultKind, words: string, node?: string) => {
    const from = points.findIndex(({ subject, call }) => (words ? subject.startsWith(`"${words}`) : call === "end"));
    const point = points.slice(from).find((it) => it.node === (node ?? it.node));
    assert(from >= 0 && point, words);
    const pointFaults = [
      {
        by,
        node: point.node,
        during: point.during,
        point: point.point,
        forMs: 10_000,
        ...(by === "powerLoss" && { loss: "all" as const }),
      },
    ];
    return (await runOnGuests(withCommands(plan, { pointFaults }))).result;
  };
  return { result, points, under };
}

const lack = whyNotNative();
describe.skipIf(lack)(`a test suite${lack ? ` (${lack})` : ""}`, () => {
  test("sees which file is newer, and its plan keeps that order in another checkout", async () => {
    const checkoutWith = async (older: string) => {
      enter(temporaryFolder({ Procfile: "web: sleep 9999\n", source: "", built: "" }));
      utimesSync(older, 0, 0);
      const kept = temporaryFolder();
      writeFolder(kept, generateSuiteFolder(["sh", "-c", "[ built -nt source ]"], { commandS: 120 }));
      const guest = await guestOfTarget(kept);
      assert(guest?.kind === "folder");
      const subject = subjectOf(guest);
      const plan = subject.complete(baselinesOf(keptFolder(guest.folder), 1)[0] ?? expect.unreachable());
      return { subject, plan, ...(await runOnGuests(plan)) };
    };
    const [fresh, stale] = [await checkoutWith("source"), await checkoutWith("built")];
    expect([fresh, stale].map(({ result }) => result.verdict === "violated")).toEqual([false, true]);
    expect(folderIn(stale.plan).folder.hash).toBe(folderIn(fresh.plan).folder.hash);
    const { result } = await runOnGuests(stale.subject.adopt(fresh.plan));
    expect([result.digest, result.verdict]).toEqual([fresh.result.digest, fresh.result.verdict]);
  });

  test.each([
    ["order", "lostReply", "has order", "db", [interruptions.refused]],
    ["user", "kill", "has ada", "web", [interruptions.broken, lateExcuses.leftovers]],
    ["session", "lateRequest", "GET /session", "test", [interruptions.broken]],
    ["job_poll", "kill", "move job", "worker", [interruptions.late]],
    ["job", "kill", "move job", "worker", [interruptions.late]],
  ] as const)("of a correct shop may fail its test %s after a %s", async (tests, by, words, node, excuses) => {
    const { verdict, excused = {} } = await (await shopWith(tests, "")).under(by, words, node);
    expect([verdict, Object.keys(excused)]).toEqual(["holds", excuses]);
    expect(readdirSync(".")).toEqual(["Procfile", "shop.py", "tests"]);
  });

  test.each([
    [
      "hides",
      "order error",
      "lostReply",
      "has order",
      "db",
      /test order fails.*got the status 404, and the status 200/,
    ],
    ["hides", "nap", "peerPartition", "201", "web", /test nap fails.*404/],
    ["stuck", "user", "kill", "has ada", "db", /test user fails.*503.*again a minute later/],
    ["stale", "order", "kill", "", "db", /test order fails.*once after the recovery/],
    ["halves", "coin", "kill", "add right", "web", /test coin fails.*again a minute later/],
    ["loses", "job", "kill", "add done", "worker", /test job fails.*DELETE \/done got the status 404/],
  ] as const)("finds the bug %s", async (bug, tests, by, words, node, text) => {
    const { checks } = await (await shopWith(tests, bug)).under(by, words, node);
    expect(checks.flatMap(({ violations }) => violations.map((it) => it.text))).toEqual([expect.stringMatching(text)]);
  });

  test("in the application's process has no excuse after a successful retry", async () => {
    const { checks } = await (await shopWith("insert lookup", "twice")).under("lostReply", "add row", "db");
    expect(checks.flatMap(({ violations }) => violations.map((it) => it.text))).toEqual([
      expect.stringMatching(/test insert fails.*add had failed, and was repeated with success/),
    ]);
  });

  test.each([
    ["hides", [], [], ["assert unavailable == no", "assert no == ye"]],
    ["hides", ["unavailable"], ["after a kill, the test lookup fails: assert no == ye"], []],
    ["", ["503", "unavailable"], [], []],
  ])("in the application's process, with BUG=%s and the allowed errors %j", async (bug, allowError, found, listed) => {
    const { under } = await shopWith("insert lookup", bug, { allowError });
    const { checks, untested = [] } = await under("kill", "add row", "db");
    expect(checks.flatMap(({ violations }) => violations.map((it) => it.text.split(";")[0]))).toEqual(found);
    expect(doubtsIn({ untested }).map(({ name }) => name.split(": ")[1])).toEqual(listed);
  });

  test("may still meet expired data after a held request, if only some errors are allowed", async () => {
    const { under } = await shopWith("session", "", { allowError: ["503"] });
    expect(await under("lateRequest", "GET /session", "test")).toMatchObject({
      verdict: "holds",
      excusedFailures: [{ test: "session", by: interruptions.late }],
    });
  });

  test.each([
    ["none", false],
    ["db", true],
  ])("with disks=%s has points and losses at files: %s", async (disks, isTested) => {
    const check =
      "[ $(echo GET /once HTTP/1.0 | bash -c 'exec 3<>/dev/tcp/127.0.0.1/5000; cat >&3; read _ s _ <&3; echo $s') = 200 ]";
    const { points, under } = await shopWith("once", "", { disks: [disks], check });
    expect(points.some(({ call }) => call === "create")).toBe(isTested);
    expect((await under("powerLoss", "", "db")).verdict).toBe(isTested ? "violated" : "holds");
  });
});

test.each([
  [{}, ["true"], {}, /has no compose.yaml and no Procfile: change/],
  [{ "compose.ci.yml": "" }, ["true"], {}, /--file compose.ci.yml/],
  [{ "compose.yaml": "", Procfile: "" }, ["true"], {}, /choose one/],
  [{ Procfile: "" }, ["true"], { in: "web" }, /have no containers/],
  [{ Procfile: "" }, ["docker", "compose", "exec"], {}, /--in SERVICE/],
  [{ Procfile: "" }, ["true"], { set: ["A"] }, /--set A has no value/],
  [{ Procfile: "" }, ["true"], { allowError: ["(503"] }, /--allow-error '\(503' is no regular expression/],
  [{ Procfile: "" }, ["true"], { allowError: ["503|"] }, /matches even an empty error/],
  [{ Procfile: "" }, [], {}, /give a command after --/],
])("faultline test beside %j refuses %j with %j", (files, words, flags, message) => {
  enter(temporaryFolder(files));
  expect(() => generateSuiteFolder(words, { commandS: 1, ...flags })).toThrow(message);
});
