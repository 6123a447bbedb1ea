/*
 * Faults on real processes that need several starts, special disks or a stock etcd.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { compiledFile } from "../../../chaos/cluster/programs.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";
import { programTarget } from "../../../chaos/targets/etcd/program.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitMsMax } from "../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { whyNoFuse } from "./disk/why.ts";
import { type Drilled, etcdTarget, failedChecks, ownTarget } from "./drill-plan.ts";
import { patientPlanOf } from "./patient-plan.ts";
import { drill, faultsIn, now, scriptedDrill, waitForProbes } from "./scripted-drill.ts";

const madeIn = (run: Pick<Drilled, "history">): string[] =>
  faultsIn(run).flatMap(({ fault, result }) => (result === "done" ? fault : []));
const hasCrashed = ({ history }: Pick<Drilled, "history">): boolean =>
  history.some((event) => event.type === "life" && event.byItself);

test("a new member starts again with today's members if one was removed before it could join", async () => {
  // The process of n4 gets a list with n1, and begins only when all other members have removed n1.
  const script = `import { readFileSync } from "node:fs";
const hasRemoved = (name) => readFileSync(new URL(name, import.meta.url), "utf8").includes("removed member");
while (process.argv.includes("--name=n4") && !["n2", "n3"].every(hasRemoved)) await new Promise((go) => setTimeout(go, 20));
process.argv.splice(2, 0, "etcd");
await import(${JSON.stringify(compiledFile("faultline.js"))});`;
  onTestFinished(() => void vi.unstubAllEnvs());
  const livesOf = (history: Drilled["history"]): string[] =>
    history.flatMap((event) => (event.type === "life" && event.member === "n4" ? event.event : []));
  const folder = temporaryFolder({ "member.mjs": script });
  vi.stubEnv("FAULTLINE_MEMBER", join(folder, "member.mjs"));
  const run = await scriptedDrill(
    patientPlanOf({ spares: 1 }),
    ownTarget,
    async (stage) => {
      await stage.make(now.kill("n1"));
      await stage.written();
      await stage.make(now.addLearner("n4"), now.removeMember("n1"));
      await stage.until(() => livesOf(stage.history).length >= 3, "the second start of n4");
    },
    { logFileOf: (member) => join(folder, member) },
  );
  expect(livesOf(run.history).slice(0, 3)).toEqual(["started", "ended", "started"]);
  expect(run.checks).toContainEqual(expect.objectContaining({ name: "learners", verdict: "holds" }));
  expect(failedChecks(run)).toEqual([]);
});

test("a paced fault whose turn comes after the fault phase is recorded as skipped", async () => {
  const plan = patientPlanOf({ voters: 1, faults: [at(60_000).kill("n1"), at(61_000).restart("n1")], safetyMs: 100 });
  const run = await drill({ ...plan, phases: { ...plan.phases, awaitsRestarts: true } }, ownTarget);
  expect(run.history.filter((event) => event.type === "fault" && event.result === "skipped")).toMatchObject([
    { fault: "kill", members: ["n1"], detail: expect.stringMatching(/^the fault phase ended before its turn; raise /) },
  ]);
  expect(run.verdict).toBe("unknown");
  expect(run.tooBusy).toBeUndefined();
});

test.skipIf(whyNoStockEtcd !== undefined)(
  `a flag that only the second release lacks is recorded when a member changes to it ${whyNoStockEtcd ?? ""}`,
  async () => {
    const binary = join(temporaryFolder(), "etcd");
    const script = `case $1 in
  --version) echo "etcd Version: 3.4.99" ;;
  *max-txn-ops*) echo "flag provided but not defined" >&2 ;;
  *) exec ${stockEtcd.binary} "$@" ;;
esac`;
    writeFileSync(binary, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const faults = [now.changeRelease("n1", "3.4.99")];
    const plan = patientPlanOf({ voters: 1, flags: ["--max-txn-ops=200"], faults, safetyMs: 100 });
    const { history } = await drill(plan, programTarget(etcdAt(stockEtcd.binary, [binary])));
    expect(history.filter(({ type }) => type === "flag")).toEqual([
      { type: "flag", atMs: expect.any(Number), given: "--max-txn-ops=200", program: "etcd 3.4.99" },
    ]);
  },
);

const whyNotHere = whyNoStockEtcd ?? whyNoFuse;

describe.skipIf(whyNotHere !== undefined)(`a sole stock etcd ${whyNotHere ?? ""}`, () => {
  test("that never syncs fails a drill with power losses", async () => {
    const plan = patientPlanOf({ voters: 1, flags: ["--unsafe-no-fsync"] });
    const loss = now.powerLossOfAll();
    // The seed of the drill decides in which of the losses all unsynced data is lost.
    const run = await scriptedDrill(
      plan,
      etcdTarget(),
      async (stage) => {
        // A copy syncs the disk. Without its first log entries, etcd would neither serve nor end.
        await stage.make(now.copyDisk("n1", "synced"));
        await stage.written(5);
        for (let losses = 0; losses < 3 && !hasCrashed(stage); losses++) {
          await stage.make(loss, now.restart("all"));
          await stage.written(5, () => hasCrashed(stage));
        }
      },
      { prologueFaults: [loss.fault] },
    );
    expect(run.verdict).toBe("violated");
  });

  test("that still answers after SIGSTOP makes the run undecided", async () => {
    const binary = join(temporaryFolder(), "etcd");
    // The server runs in a session of its own, as in a container, and ends with this script.
    const server = stockEtcd.binary;
    writeFileSync(binary, `#!/bin/sh\nsetsid setpriv --pdeathsig KILL ${server} "$@" &\nwait\n`, { mode: 0o755 });
    waitForProbes();
    const plan = patientPlanOf({ voters: 1, faults: [now.pause("n1"), now.resume("all")], safetyMs: 100 });
    const { checks } = await drill(plan, etcdTarget(binary));
    expect(checks.find(({ name }) => name === "faults")?.detail).toContain("pause had no effect on n1");
  });
});

test.skipIf(whyNoFuse !== undefined)(
  `Faultline's member survives faults at a sync, a defragmentation and an election ${whyNoFuse ?? ""}`,
  async () => {
    const afterDefragment = now.interrupt({ after: "defragmentFinished", by: "pause", forMs: 50 });
    const atSync = now.interrupt({ after: "logSyncStarted", by: "powerLoss", count: 3, forMs: 0 });
    // The disk stays slow until a write has met it.
    const afterElection = now.interrupt({ after: "leaderElected", by: "slowDisk", forMs: waitMsMax });
    const run = await scriptedDrill(
      patientPlanOf({ voters: 1, load: "all" }),
      ownTarget,
      async (stage) => {
        await stage.make(afterDefragment, now.defragment("n1"));
        await stage.made("resume");
        await stage.make(afterElection, atSync);
        await stage.made("slowDisk");
        await stage.written();
      },
      { prologueFaults: [afterDefragment, atSync, afterElection].map(({ fault }) => fault) },
    );
    expect(failedChecks(run)).toEqual([]);
    expect(madeIn(run)).toEqual(expect.arrayContaining(["pause", "kill", "slowDisk"]));
  },
);

test.skipIf(whyNoFuse !== undefined).each(["defragmentStarted", "renamed"] as const)(
  `Faultline's member survives a disk error after the moment %s ${whyNoFuse ?? ""}`,
  async (after) => {
    const error = now.interrupt({ after, by: "failDisk" });
    // The log is truncated soon, so a start from an outdated backend fails.
    const config = { snapshotEntries: 5, snapshotCatchUpEntries: 0, segmentBytesMax: 1_024 };
    const run = await scriptedDrill(
      patientPlanOf({ voters: 1, load: "all", config }),
      ownTarget,
      async (stage) => {
        await stage.make(error, now.defragment("n1"));
        await stage.made("failFile");
        // A member may stop at the error. Otherwise these puts truncate its log.
        await stage.written(20, () => stage.cluster.stateOf("n1") === "down");
        await stage.make(now.kill("n1"), now.restart("all"));
      },
      { prologueFaults: [error.fault] },
    );
    expect(failedChecks(run)).toEqual([]);
    expect(madeIn(run)).toContain("failFile");
  },
);

describe("the check shutdowns", () => {
  const server = stockEtcd.binary;

  test.skipIf(whyNoStockEtcd !== undefined).each([
    ["shutdown-late", 300, "trap '' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
    ["shutdown-error", waitMsMax, "trap 'exit 3' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
    ["shutdown-error", waitMsMax, "trap 'kill -USR1 $$' TERM; setsid setpriv --pdeathsig KILL SERVER & wait"],
  ])(`reports %s ${whyNoStockEtcd ?? ""}`, async (rule, withinMs, script) => {
    const plan = patientPlanOf({
      voters: 1,
      faults: [now.shutDown("n1", { withinMs }), now.restart("all")],
      safetyMs: 100,
    });
    const binary = join(temporaryFolder(), "etcd");
    writeFileSync(binary, `#!/bin/sh\n${script.replace("SERVER", () => `${server} "$@"`)}\n`, { mode: 0o755 });
    const { checks } = await drill(plan, etcdTarget(binary));
    expect(checks.find(({ name }) => name === "shutdowns")?.violations).toMatchObject([{ rule }]);
  });
});

test.skipIf(whyNoStockEtcd)("etcd's panic on a stale snapshot holds, as it does on an operator's nodes", async () => {
  const run = await scriptedDrill(patientPlanOf({ config: { electionTicks: 50 } }), etcdTarget(), async (stage) => {
    const follower = await stage.follower();
    await stage.make(now.copyDisk(follower, "old"));
    await stage.written(20);
    await stage.make(now.restoreDisk("old"), now.restart(follower));
  });
  expect(hasCrashed(run)).toBe(true);
  expect(failedChecks(run)).toEqual([]);
  expect(run.untested).toContainEqual(expect.objectContaining({ reason: expect.stringContaining("move-leader") }));
});
