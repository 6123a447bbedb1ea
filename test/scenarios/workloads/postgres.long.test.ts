/*
 * PostgreSQL in the simulator keeps the level that it is set to, and no higher one. Release 12.3 does not keep it.
 */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { checkRun } from "../../../scenarios/check/check-run.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import { guestOfTarget } from "../../../sim/targets/guest-targets.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { subjectOf } from "../../../sim/targets/subject-of.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "../../sim/linux/native.ts";

const isInstalled = programNamed("postgres") !== undefined || existsSync("/usr/lib/postgresql");
const reason = whyNotNative() ?? (isInstalled ? undefined : "PostgreSQL is not installed (Debian package postgresql)");

const { FAULTLINE_POSTGRES_12: oldBin = "/opt/pg12/bin" } = process.env;
const installOld =
  "run micromamba create -p /opt/pg12 -c conda-forge postgresql=12.3, or name its folder bin in FAULTLINE_POSTGRES_12";
const noOld = whyNotNative() ?? (existsSync(oldBin) ? undefined : `it is not installed; ${installOld}`);

async function trialOf(target: string) {
  const subject = subjectOf((await guestOfTarget(target)) ?? expect.unreachable("a store is a guest"));
  return subject.trial?.().plans[0] ?? expect.unreachable("a store has a trial");
}

function replayWriteSkew(target: string) {
  const plan = join(import.meta.dirname, "../../real-bugs/postgres-write-skew.json");
  return printedBy(() => run(["replay", plan, "--target", target, "--out", temporaryFolder()]));
}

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
    const plan = await trialOf(`postgres:${settings}`);
    const { verdict, history } = await guestScope.run(plan);
    const [strict] = checkRun(history.map(strictly), { ...plan, checks: ["transactions"] });
    expect([verdict, strict?.violations[0]?.levels?.breaks[0]]).toEqual(["holds", broken]);
  });

  test("has a long fork while a commit waits for its standby", async () => {
    const trial = await trialOf("postgres:level=repeatable-read,standby=mixed,promise=snapshot-isolation");
    // In some round, only the append to x waits. The standby then shows x without y, and the primary y without x.
    const roles = [{ home: 0, appendsTo: "x" }, { home: 1 }, { home: 0, appendsTo: "y" }, { home: 0 }];
    const clients = roles.map(({ home, appendsTo }, position) => ({
      client: position + 1,
      home,
      timeoutMs: 2_000,
      failover: false,
      calls: Array.from({ length: 20 }, (_, round) => {
        const reads = ["x", "y"].map((key) => ({ op: "read", key: `${key}${round}` }) as const);
        const steps =
          appendsTo === undefined ? reads : [{ op: "append", key: `${appendsTo}${round}`, item: "a" } as const];
        const operation = { op: "transact", level: "snapshot-isolation", steps } as const;
        return { id: 1 + 4 * round + position, atMs: 100 + 1_000 * round + 100 * position, operation };
      }),
    }));
    const { history } = await guestScope.run({
      ...trial,
      clients,
      faults: [{ atMs: 0, fault: { fault: "delayLink", from: "n2", to: "n1", delayMs: 500 } }],
      phases: { ...trial.phases, safetyMs: 20_000 },
    });
    expect(checkRun(history, { ...trial, checks: ["transactions"] })[0]?.violations[0]?.rule).toBe("long-fork");
  });

  test("starts although a power loss has left an empty lock file", async () => {
    const example = join(import.meta.dirname, "../../../chaos/drill/targets/store/examples/postgres.ts");
    const file = join(temporaryFolder(), "empty-lock.ts");
    writeFileSync(
      file,
      `import postgres from ${JSON.stringify(example)};
       const emptyLock = ["sh", "-c", ': >"$0/pg/postmaster.pid"; exec "$@"'];
       export default { ...postgres, start: (node, nodes) => [...emptyLock, node.directory, ...postgres.start(node, nodes)] };`,
    );
    expect((await guestScope.run(await trialOf(file))).verdict).toBe("holds");
  });

  test("lacks the write skew of 12.3, and its version is reported", async () => {
    const { code, stdout } = await replayWriteSkew("postgres");
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^run +postgres \d+\.\d+.*^holds /ms)]);
  });
});

test.skipIf(noOld)(`PostgreSQL 12.3 has a write skew at serializable${noOld ? ` (${noOld})` : ""}`, async () => {
  const { code, stdout } = await replayWriteSkew(`postgres:bin=${oldBin}`);
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^run .*version 12\.3.*write skew \(G2-item\)\n/ms)]);
});
