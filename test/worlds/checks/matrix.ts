/*
 * Generates the tests of each row of the table of checks. In each world, the check is violated by its broken subject and
 * holds with evidence for the correct one, or the run lists it as not tested.
 */

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import { hasEvidence } from "../../../scenarios/check/verdict.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { checkTable } from "../../../scenarios/run/checks/table.ts";
import { commandsResultIn, whyNoFolderIn } from "./folder-runs.ts";
import { type Case, runIn, shutdown, type World } from "./runs.ts";

interface Subjects extends Case {
  /** That of server/main.go which breaks the check. The correct subject is the same without it. */
  readonly flaw: string;
  /** Set if no exception allows `flaw`, because it is a runtime error. This one must be allowed. */
  readonly allowedFlaw?: string;
  /** The worlds that cannot test it, with the reason that they must give. */
  readonly untestedIn?: { readonly [Name in World]?: RegExp };
}

/** A store has none of its calls. test/planted has broken members of etcd's API for these checks. */
const ofEtcd = "needs etcd's API";

/** Its subjects are in folder-runs.ts. */
const ofFolders = "needs a folder";

/** Its subjects are in test/sim/node/in-process/invariants.real.test.ts. */
const ofStates = "needs nodes with inProcess";

/** By the name of the check. */
export const subjects: { readonly [check: string]: Subjects | typeof ofEtcd | typeof ofFolders | typeof ofStates } = {
  linearizable: { flaw: "invents" },
  serializable: { flaw: "invents", settings: { workload: "stale-keys" } },
  durable: { flaw: "forgets" },
  convergence: { flaw: "forgets", settings: { workload: "merged-keys" } },
  progress: { flaw: "read-only" },
  lists: { flaw: "invents", settings: { workload: "lists" } },
  transactions: { flaw: "invents", settings: { workload: "transactions" } },
  model: { flaw: "forgets", settings: { workload: "model" } },
  conditions: { flaw: "invents", settings: { workload: "conditions" } },
  "members-stay-up": { flaw: "crashes", allowedFlaw: "gives-up" },
  assertions: { flaw: "asserts" },
  "member-logs": { flaw: "recovers" },
  majority: { flaw: "read-only", audits: ["majority"] },
  restarts: { flaw: "not-ready", audits: ["restarts"] },
  "final-reads": { flaw: "write-only" },
  "final-writes": { flaw: "keeps-locks" },
  shutdowns: { flaw: "crashes-at-stop", allowedFlaw: "never-stops", faults: shutdown },
  idle: { flaw: "loops", audits: ["idle"], untestedIn: { drill: /a drill cannot count/ } },
  leaks: { flaw: "leaks", untestedIn: { drill: /a drill cannot look/ } },
  raft: ofStates,
  "own-invariants": ofStates,
  commands: ofFolders,
  watch: ofEtcd,
  leases: ofEtcd,
  replicas: ofEtcd,
  locks: ofEtcd,
  rights: ofEtcd,
  retention: ofEtcd,
  corruption: ofEtcd,
};

export const rowNames = checkTable.map(({ name }) => name);

/** Defines the tests of what follows the end of a node. The second round ends it with SIGTERM, which `shutdowns` sees. */
export function testRestartsIn(world: World): void {
  const faults = [at(200).kill("n1"), at(300).healAll(), at(900).terminate("n1"), at(1_200).restart("n1")];
  test.for([
    [{ flaw: "crashes" }, { violated: ["members-stay-up"], goesOn: true }],
    [
      { flaw: "gives-up", except: "exits" },
      { violated: [], goesOn: true, excused: { 'allowed exit "no quorum"': 6 } },
    ],
    [{ flaw: "always-crashes" }, { violated: expect.arrayContaining(["members-stay-up"]), goesOn: false }],
    [
      { flaw: "always-gives-up", except: "exits" },
      { violated: expect.arrayContaining(["progress"]), goesOn: false },
    ],
  ] as const)("a node with %j restarts, and its run goes on if it then serves", async ([settings, expected]) => {
    const { checks, excused } = await runIn(world, { settings, faults, audits: ["checkpoints"] });
    const violated = checks.filter(({ verdict }) => verdict === "violated").map(({ name }) => name);
    expect({ violated, goesOn: checks.some(({ name }) => name === "shutdowns"), excused }).toMatchObject(expected);
  });
}

/** Defines the tests of one column. */
export function testEachCheckIn(world: World, names: readonly string[] = rowNames): void {
  describe.each(names)("the check %s", (name) => {
    const row = subjects[name] ?? expect.unreachable(`add subjects for the check ${name}`);
    const expectUntested = (given: Case, reason: RegExp) => expectUntestedIn(world, name, given, reason);
    if (row === ofEtcd) {
      test("is listed as not tested on a store", () => expectUntested({ checks: [name] }, /lacks its calls/));
      return;
    }
    if (row === ofStates) {
      const ofRaft = world === "drill" ? /only faultline sim reads/ : /no node has printed its state/;
      test("is listed as not tested, with the reason", () =>
        expectUntested(
          { settings: { workload: "states" } },
          name === "raft" ? ofRaft : /only with a core or inProcess/,
        ));
      return;
    }
    if (row === ofFolders) {
      test.for([
        ["is violated by its broken subject", "loses", "violated"],
        ["holds with evidence for its correct subject", "keeps", "holds"],
      ] as const)("%s", async ([, service, verdict], { skip }) => {
        const lack = await whyNoFolderIn(world);
        skip(lack !== undefined, lack);
        const result = await commandsResultIn(world, service);
        expect([result.verdict, hasEvidence(result)], result.detail).toEqual([verdict, true]);
      });
      return;
    }
    const broken = { ...row, settings: { ...row.settings, flaw: row.flaw } };
    const lack = row.untestedIn?.[world];
    if (lack !== undefined) {
      test("is listed as not tested, with the reason", () => expectUntested(broken, lack));
      return;
    }
    test("is violated by its broken subject", async () => {
      const { verdict, checks } = await runIn(world, broken);
      expect([verdict, checks.find((check) => check.name === name)]).toMatchObject(["violated", { verdict }]);
    });
    test("holds with evidence for its correct subject", async () => {
      const { checks } = await runIn(world, row);
      expect(checks.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
      expect(checks.filter(hasEvidence).map((check) => check.name)).toContain(name);
    });
  });
}

/** The checks that a store file can break, and so exclude. */
export const excludableNames = rowNames.filter((name) => typeof subjects[name] === "object");

/** Defines the tests of excluded checks. The worlds share the code of exceptions, so the cheapest one stands for all. */
export function testExceptionsOf(names: readonly string[]): void {
  describe.each(names)("the check %s", (name) => {
    const row = subjects[name];
    assert(typeof row === "object");
    const excluding = (flaw: string): Case => ({ ...row, settings: { ...row.settings, flaw, except: name } });
    test("is listed with its reason if the file excludes it", () =>
      expectUntestedIn("wasm", name, excluding(row.allowedFlaw ?? row.flaw), /a test says so/));

    if (row.allowedFlaw === undefined) return;
    test("still finds a runtime error if the file excludes it", async () => {
      const { checks } = await runIn("wasm", excluding(row.flaw));
      expect(checks.find((check) => check.name === name)?.verdict).toBe("violated");
    });
  });
}

async function expectUntestedIn(world: World, name: string, given: Case, reason: RegExp): Promise<void> {
  const { checks, untested } = await runIn(world, given);
  expect(checks.filter((check) => check.name === name)).toEqual([]);
  expect(untested).toContainEqual(expect.objectContaining({ name, reason: expect.stringMatching(reason) }));
}
