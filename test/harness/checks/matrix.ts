/*
 * Generates the tests of each row of the table of checks. In each world, the check is violated by its broken subject and
 * holds with evidence for the correct one, or the run lists it as not tested.
 */
import { describe, expect, test } from "vitest";
import { hasEvidence } from "../../../scenarios/check/verdict.ts";
import { checkTable } from "../../../scenarios/drive/checks/table.ts";
import { type Case, runIn, shutdown, type World } from "./runs.ts";

interface Subjects extends Case {
  /** That of server/main.go which breaks the check. The correct subject is the same without it. */
  readonly flaw: string;
  /** The worlds that cannot test it, with the reason that they must give. */
  readonly untestedIn?: { readonly [Name in World]?: RegExp };
}

/** A store has none of its calls. test/planted has broken members of etcd's API for these checks. */
const ofEtcd = "needs etcd's API";

/** By the name of the check. */
export const subjects: { readonly [check: string]: Subjects | typeof ofEtcd } = {
  linearizable: { flaw: "invents" },
  serializable: { flaw: "invents", settings: { workload: "stale-keys" } },
  durable: { flaw: "forgets" },
  progress: { flaw: "read-only" },
  lists: { flaw: "invents", settings: { workload: "lists" } },
  transactions: { flaw: "invents", settings: { workload: "transactions" } },
  model: { flaw: "forgets", settings: { workload: "model" } },
  conditions: { flaw: "invents", settings: { workload: "conditions" } },
  "members-stay-up": { flaw: "crashes" },
  assertions: { flaw: "asserts" },
  "member-logs": { flaw: "recovers" },
  majority: { flaw: "read-only", audits: ["majority"] },
  restarts: { flaw: "not-ready", audits: ["restarts"] },
  "final-reads": { flaw: "write-only" },
  "final-writes": { flaw: "keeps-locks" },
  shutdowns: { flaw: "crashes-at-stop", faults: shutdown },
  idle: { flaw: "loops", audits: ["idle"], untestedIn: { drill: /a drill cannot count/ } },
  leaks: { flaw: "leaks", untestedIn: { drill: /a drill cannot look/ } },
  watch: ofEtcd,
  leases: ofEtcd,
  replicas: ofEtcd,
  locks: ofEtcd,
  rights: ofEtcd,
  retention: ofEtcd,
  corruption: ofEtcd,
};

export const rowNames = checkTable.map(({ name }) => name);

/** Defines the tests of one column. */
export function testEachCheckIn(world: World): void {
  describe.each(rowNames)("the check %s", (name) => {
    const row = subjects[name] ?? expect.unreachable(`add subjects for the check ${name}`);
    const expectUntested = async (given: Case, reason: RegExp): Promise<void> => {
      const { checks, untested } = await runIn(world, given);
      expect(checks.filter((check) => check.name === name)).toEqual([]);
      expect(untested).toContainEqual(expect.objectContaining({ name, reason: expect.stringMatching(reason) }));
    };
    if (row === ofEtcd) {
      test("is listed as not tested on a store", () => expectUntested({ checks: [name] }, /lacks its calls/));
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
    // The worlds share the code of exceptions, so the cheapest one stands for all.
    if (world === "wasm") {
      test("is listed with its reason if the file excludes it", () =>
        expectUntested({ ...broken, settings: { ...broken.settings, except: name } }, /a test says so/));
    }
  });
}
