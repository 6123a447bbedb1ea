/*
 * Drills with changes of members, and drills of a stock etcd. `drill.real.test.ts` has the basic drill.
 */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { Target } from "../../../chaos/drill/target.ts";
import { runningTarget } from "../../../chaos/targets/nodes/endpoints.ts";
import { startCluster } from "../../../index.ts";
import { attemptsIn, longestGap, writeGapsOf } from "../../../scenarios/run/impact/attempts.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitMsMax } from "../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { etcdTarget, failedChecks, leadersOf, ownTarget } from "./drill-plan.ts";
import { patientPlanOf } from "./patient-plan.ts";
import type { Stage } from "./scripted-drill.ts";
import { drill, faultsIn, now, scriptedDrill, waitForProbes } from "./scripted-drill.ts";

const resultsOf = (run: RunResult) => faultsIn(run).map(({ fault, result }) => `${fault} ${result}`);
const detailsOf = (run: RunResult, faults: RegExp) =>
  faultsIn(run).flatMap(({ fault, detail }) => (faults.test(fault) ? detail : []));

/**
 * Three initial members, and a fourth that is added as a learner, promoted, and made leader before an initial member is
 * removed.
 */
async function drillOfMembers(target: Target, load: "keys" | "all"): Promise<void> {
  const run = await scriptedDrill(patientPlanOf({ spares: 1, load }), target, async (stage) => {
    await stage.make(now.addLearner("n4"), now.promoteMember("n4"));
    await stage.until(() => stage.cluster.serves(3, waitMsMax), "the first read at n4");
    await stage.make(now.transferLeader("n4"));
    await stage.until(() => leadersOf(stage).includes("n4"), "the leader n4");
    await stage.written();
    await stage.make(now.removeMember("n1"));
  });
  const faults = ["addMember", "promoteMember", "transferLeader", "removeMember", "healAll"];
  expect(resultsOf(run)).toEqual(faults.map((fault) => `${fault} done`));

  const replicas = run.history.flatMap((event) => (event.type === "replica" ? [event.member] : []));
  expect(new Set(replicas)).toEqual(new Set(["n2", "n3", "n4"]));
  expect(failedChecks(run)).toEqual([]);
}

test("members of Faultline are added, promoted, made leader and removed under load", async () => {
  await drillOfMembers(ownTarget, "all");
});

/**
 * A stock etcd that always refuses to start again on an empty disk. Without this script, a stock etcd that starts
 * quickly does not ask its peers, continues with its old id and panics later.
 */
function refusingEtcd({ afterSeconds }: { readonly afterSeconds: number }): Target {
  const { binary } = stockEtcd;
  const logs = temporaryFolder();
  const refusal = JSON.stringify({ level: "fatal", msg: "member 1 has already been bootstrapped" });
  const script = [
    "#!/bin/sh",
    `for arg in "$@"; do case "$arg" in --data-dir=*) data="\${arg#*=}" ;; --name=*) name="\${arg#*=}" ;; esac; done`,
    `case "$*" in *cluster-state=existing*|*--version) exec "${binary}" "$@" ;; esac`,
    `if [ -e "${logs}/began-$name" ] && [ ! -e "$data/member" ]; then`,
    `  sleep ${afterSeconds}; echo '${refusal}' >&2; exit 1`,
    "fi",
    `touch "${logs}/began-$name"`,
    `exec "${binary}" "$@"`,
  ];
  const path = join(logs, "refusing-etcd");
  writeFileSync(path, script.join("\n"), { mode: 0o755 });
  return etcdTarget(path);
}

describe.skipIf(whyNoStockEtcd !== undefined)(`a drill on a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  test("a killed leader is replaced after an outage of writes, and all checks hold", async () => {
    const run = await scriptedDrill(patientPlanOf(), etcdTarget(), async (stage) => {
      const leader = await stage.leader();
      await stage.make(now.kill(leader.member));
      await stage.leader(leader);
      await stage.written();
      await stage.make(now.restart("all"));
    });
    expect(failedChecks(run)).toEqual([]);
    expect(resultsOf(run)).toEqual(["kill done", "restart done", "healAll done"]);
    // An election begins after one second without a heartbeat.
    const { fromMs = 0, toMs = 0 } = longestGap(writeGapsOf(attemptsIn(run.history))) ?? {};
    expect(toMs - fromMs).toBeGreaterThan(500);
    expect(existsSync(run.logFileOf("n1"))).toBe(true);
  });

  test("members are added, promoted, made leader and removed under load", async () => {
    await drillOfMembers(etcdTarget(), "keys");
  });

  test("an isolated leader is replaced while clients still reach it", async () => {
    const run = await scriptedDrill(patientPlanOf(), etcdTarget(), async (stage) => {
      const leader = await stage.leader();
      await stage.make(now.isolate(leader.member));
      await stage.leader(leader);
      await stage.written();
      expect(await stage.cluster.status(stage.cluster.names.indexOf(leader.member), waitMsMax)).toBeDefined();
    });
    expect(failedChecks(run)).toEqual([]);
  });

  test("a running cluster is not changed: a run without its faults is undecided, and existing keys are refused", async () => {
    const cluster = await startCluster({ target: "etcd", timeoutMs: 240_000 });
    try {
      const endpoints = cluster.endpoints.map((url) => url.replace("http://", ""));
      const plan = patientPlanOf({ voters: 1, faults: [now.kill("n1")], safetyMs: 100 });
      const run = await drill(plan, runningTarget(endpoints));
      expect(resultsOf(run)).toEqual(["kill skipped", "healAll skipped"]);
      const undecided = run.checks.filter(({ verdict }) => verdict !== "holds");
      expect(undecided).toMatchObject([{ name: "faults", verdict: "unknown" }]);
      expect(undecided[0]?.detail).toContain("the only fault of the plan was skipped");
      expect(cluster.member("m1").state).toBe("running");
      await fetch(`${cluster.endpoints[0]}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' });
      await expect(drill(plan, runningTarget(endpoints))).rejects.toThrow(/needs an empty key space/);
    } finally {
      await cluster.close();
    }
  });

  test("a member that refuses an empty disk late is replaced, and its end is no violation", async () => {
    waitForProbes();
    const run = await scriptedDrill(patientPlanOf(), refusingEtcd({ afterSeconds: 6 }), async (stage) => {
      await stage.make(now.wipeDisk(await stage.follower()));
      await stage.written();
      await stage.make(now.restart("all"));
    });
    expect(failedChecks(run)).toEqual([]);
    expect(detailsOf(run, /^restart/)).toEqual([
      expect.stringMatching(/refused to start on an empty disk and was removed and added again/),
    ]);
  });

  test("a member that refuses an empty disk without a majority does not delay the plan and is replaced later", async () => {
    const run = await scriptedDrill(patientPlanOf(), refusingEtcd({ afterSeconds: 0 }), (stage) =>
      stage.make(now.kill("n1"), now.wipeDisk("n2"), now.restart("n2"), now.restart("all")),
    );
    expect(failedChecks(run)).toEqual([]);
    const [first = "", ...later] = detailsOf(run, /^(restart|heal)/);
    expect(first).toContain("n2 refused to start on an empty disk; without a majority it cannot be replaced yet");
    expect(later.join("; ")).toContain("n2 refused to start on an empty disk and was removed and added again");
  });

  test("a panic on an old copy of its disk breaks no promise: the run is undecided", async () => {
    const controller = new AbortController();
    // The leader remembers the follower's log and tells it to commit entries that the copy lacks. A new leader would not.
    const plan = patientPlanOf({ config: { electionTicks: 50 } });
    const script = async (stage: Stage): Promise<void> => {
      const follower = await stage.follower();
      const { member: leader } = await stage.leader();
      const other = stage.cluster.names.find((name) => name !== leader && name !== follower) ?? expect.unreachable();
      // A follower can apply an entry before it acknowledges it. Without the other one, a write needs that acknowledgement.
      await stage.make(now.copyDisk(follower, "early"), now.kill(other));
      await stage.written();
      await stage.make(now.restoreDisk("early"), now.restart("all"));
      await stage.until(() => stage.history.some((event) => event.type === "life" && event.byItself), "the panic");
      // The final reads would wait 30 s for the member that panics.
      controller.abort();
    };
    const run = await scriptedDrill(plan, etcdTarget(), script, { signal: controller.signal });
    expect(run.checks.find(({ name }) => name === "members-stay-up")).toMatchObject({
      verdict: "unknown",
      detail: expect.stringMatching(
        /^etcd does not promise to survive an old copy of a disk: n\d ended by itself at \d+ ms \(exit code 2\) in raft\.\(\*raftLog\)\.commitTo .*; its log says: panic: tocommit\(\d+\) is out of range/,
      ),
    });
    expect(run.verdict).toBe("unknown");
  });

  test("an unsupported fault is skipped with a reason, and an interrupted run ends in order", async () => {
    const controller = new AbortController();
    const plan = patientPlanOf({ voters: 1, faults: [now.clockJump("n1", 1_000)] });
    const run = await drill(plan, etcdTarget(), {
      signal: controller.signal,
      sink: ({ type }) => {
        if (type === "fault") controller.abort();
      },
    });
    expect(resultsOf(run)).toEqual(["clockJump skipped"]);
    expect(run.checks.find(({ name }) => name === "run-complete")?.verdict).toBe("unknown");
    expect(run.verdict).toBe("unknown");
  });
});
