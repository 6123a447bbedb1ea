/*
 * PostgreSQL in the simulator keeps the level that it is set to, and no higher one.
 */
import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { programNamed } from "../../chaos/cluster/programs.ts";
import { checkRun } from "../../scenarios/check/check-run.ts";
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import { guestOfTarget } from "../../sim/campaign/guest-targets.ts";
import { guestScope } from "../../sim/guest/scope.ts";
import { subjectOf } from "../../sim/guest/subject-of.ts";
import { whyNotNative } from "../sim/native/native.ts";

const isInstalled = programNamed("postgres") !== undefined || existsSync("/usr/lib/postgresql");
const reason = whyNotNative() ?? (isInstalled ? undefined : "PostgreSQL is not installed (Debian package postgresql)");

const strictly = (event: HistoryEvent): HistoryEvent =>
  event.type === "call" && event.operation.op === "transact"
    ? { ...event, operation: { ...event.operation, level: "strict-serializable" } }
    : event;

describe.skipIf(reason)(`PostgreSQL${reason ? ` (${reason})` : ""}`, () => {
  test.each([
    ["level=read-committed", "snapshot-isolation"],
    ["level=repeatable-read", "serializable"],
    // A sole server takes each snapshot after all acknowledged commits, so it also keeps real time.
    ["level=serializable", undefined],
  ])("with %s holds, and first breaks %s", async (settings, broken) => {
    const subject = subjectOf(
      (await guestOfTarget(`postgres:${settings}`)) ?? expect.unreachable("a store is a guest"),
    );
    const plan = subject.trial?.().plans[0] ?? expect.unreachable("a store has a trial");
    const { verdict, history } = await guestScope.run(plan);
    const [strict] = checkRun(history.map(strictly), { ...plan, checks: ["transactions"] });
    expect([verdict, strict?.violations[0]?.levels?.breaks[0]]).toEqual(["holds", broken]);
  });
});
