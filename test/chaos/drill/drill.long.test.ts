import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import { ownProgram } from "../../../chaos/cluster/own-program.ts";
import { Supervisor } from "../../../chaos/cluster/process/supervisor.ts";
import { parseTarget } from "../../../chaos/drill/targets/parse-target.ts";
import { programTarget } from "../../../chaos/drill/targets/program.ts";
import { runningTarget } from "../../../chaos/drill/targets/running.ts";
import { probeMachine, type Target } from "../../../chaos/drill/targets/target.ts";
import { runDrill } from "../../../chaos/drill/world/world.ts";
import { seededRandom } from "../../../chaos/member/random.ts";
import { startCluster } from "../../../index.ts";
import { longestWriteGap } from "../../../reports/explain/history/summary.ts";
import type { HistoryEvent } from "../../../scenarios/history/history.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import type { RunResult } from "../../../scenarios/run.ts";
import { stockEtcd, whyNoStockEtcd } from "../stock-etcd.ts";
import {
  atMachineSpeed,
  drillPlanOf,
  etcdTarget,
  failedChecks,
  hasNewLeader,
  leadersOf,
  ownTarget,
} from "./drill-plan.ts";

const files = new Supervisor();
const newDirectory = () => files.temporaryDirectory("faultline-drilltest-");
afterAll(() => files.close());

/** Also checks that the sink received the whole history, and that the drill's directory is gone. */
async function drill(
  plan: Plan,
  target: Target,
  signal = new AbortController().signal,
  onEvent: (event: HistoryEvent) => void = () => undefined,
) {
  const logs = newDirectory();
  const temporary = newDirectory();
  const machine = await probeMachine(target, "proxy");
  vi.stubEnv("TMPDIR", temporary);
  const written: HistoryEvent[] = [];
  const run: RunResult = await runDrill({
    plan,
    target,
    ...machine,
    random: seededRandom("drill-test"),
    sink: (event) => {
      written.push(event);
      onEvent(event);
    },
    logFileOf: (member) => join(logs, `${member}.log`),
    signal,
    prologue: async () => {
      expect(readdirSync(temporary).length > 0).toBe(target.startsMembers);
      return plan;
    },
  }).finally(() => vi.unstubAllEnvs());
  expect(written).toEqual(run.history);
  expect(readdirSync(temporary)).toEqual([]);
  return { ...run, logs };
}

const faultsOf = (run: RunResult) =>
  run.history.flatMap((event) => (event.type === "fault" ? [{ fault: event.fault, result: event.result }] : []));
const areAllMade = (run: RunResult) => faultsOf(run).every(({ result }) => result === "done");
const detailsOf = (run: RunResult, faults: RegExp) =>
  run.history.flatMap((event) => (event.type === "fault" && faults.test(event.fault) ? [event.detail] : []));

describe("targets", () => {
  test("a drill can use TLS on every port, except with a running cluster", () => {
    expect(parseTarget("faultline", { tls: true })).toHaveProperty("name", "faultline-tls");
    expect(parseTarget("h:1", { tls: true })).toHaveProperty(
      "problem",
      expect.stringContaining("--tls works with --target faultline or etcd only"),
    );
  });

  test("a target is a name or a list of host:port; anything else is refused with the reason", () => {
    expect(parseTarget("faultline")).toHaveProperty("name", "faultline");
    expect(parseTarget("127.0.0.1:1, http://h:2")).toHaveProperty("name", "127.0.0.1:1,h:2");
    expect(parseTarget("faultline-tls")).toHaveProperty("name", "faultline-tls");
    expect(parseTarget("nonsense")).toHaveProperty("problem", expect.stringContaining('"nonsense" is not an endpoint'));
  });
});

/**
 * Three initial members, and a fourth that is added as a learner, promoted, and made leader before an initial member is
 * removed.
 */
async function drillOfMembers(target: Target): Promise<void> {
  const plan = drillPlanOf(
    [
      { atMs: 200, fault: { fault: "addMember", target: "n4", learner: true } },
      { atMs: 300, fault: { fault: "promoteMember", target: "n4" } },
      { atMs: 400, fault: { fault: "transferLeader", target: "n4" } },
      { atMs: 500, fault: { fault: "removeMember", target: "n1" } },
    ],
    2_500,
  );
  const joiner = { name: "n4", config: {}, clockOffsetMs: 0, clockDriftPpm: 0, joins: true } as const;
  const run = await atMachineSpeed(
    { ...plan, members: [...plan.members, joiner] },
    (timed) => drill(timed, target),
    (it) => areAllMade(it) && leadersOf(it).includes("n4"),
  );
  expect(faultsOf(run)).toEqual([
    { fault: "addMember", result: "done" },
    { fault: "promoteMember", result: "done" },
    { fault: "transferLeader", result: "done" },
    { fault: "removeMember", result: "done" },
    { fault: "healAll", result: "done" },
  ]);
  expect(leadersOf(run)).toContain("n4");
  const replicas = run.history.flatMap((event) => (event.type === "replica" ? [event.member] : []));
  expect(new Set(replicas)).toEqual(new Set(["n2", "n3", "n4"]));
  expect(failedChecks(run)).toEqual([]);
}

test("members of Faultline are added, promoted, made leader and removed under load", async () => {
  await drillOfMembers(ownTarget);
});

test("with TLS on every port, a leader is isolated and killed under load, and all checks hold", async () => {
  const plan = drillPlanOf(
    [
      { atMs: 300, fault: { fault: "isolate", target: "leader" } },
      { atMs: 1_500, fault: { fault: "healNetwork" } },
      { atMs: 2_000, fault: { fault: "kill", target: "leader", powerLoss: false } },
      { atMs: 2_300, fault: { fault: "restart", target: "all" } },
    ],
    2_500,
  );
  const run = await atMachineSpeed(
    plan,
    (timed) => drill(timed, programTarget(ownProgram, { tls: true })),
    hasNewLeader,
  );
  expect(failedChecks(run)).toEqual([]);
  expect(run.verdict).toBe("holds");
  expect(faultsOf(run).map(({ result }) => result)).toEqual(["done", "done", "done", "done", "done"]);
  expect(leadersOf(run).length).toBeGreaterThan(1);
  expect(run.history.some((event) => event.type === "return" && event.outcome === "ok")).toBe(true);
  expect(readFileSync(join(run.logs, "n1.log"), "utf8")).toContain("serving client traffic securely");
});

/**
 * A stock etcd that always refuses to start again on an empty disk. Without this script, a stock etcd that starts
 * quickly does not ask its peers, continues with its old id and panics later.
 */
function refusingEtcd({ afterSeconds }: { readonly afterSeconds: number }): Target {
  const { binary } = stockEtcd;
  const logs = newDirectory();
  const script = [
    "#!/bin/sh",
    `for arg in "$@"; do case "$arg" in --data-dir=*) data="\${arg#*=}" ;; --name=*) name="\${arg#*=}" ;; esac; done`,
    `case "$*" in *cluster-state=existing*|*--version) exec "${binary}" "$@" ;; esac`,
    `if [ -e "${logs}/began-$name" ] && [ ! -e "$data/member" ]; then sleep ${afterSeconds}; exit 1; fi`,
    `touch "${logs}/began-$name"`,
    `exec "${binary}" "$@"`,
  ];
  const path = join(logs, "refusing-etcd");
  writeFileSync(path, script.join("\n"), { mode: 0o755 });
  return etcdTarget(path);
}

describe.skipIf(whyNoStockEtcd !== undefined)(`a drill on a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  test("a killed leader is replaced, all checks hold, and nothing is left behind", async () => {
    const plan = drillPlanOf(
      [
        { atMs: 500, fault: { fault: "kill", target: "leader", powerLoss: false } },
        { atMs: 2_000, fault: { fault: "restart", target: "all" } },
      ],
      2_200,
    );
    const isGapInOutage = ({
      history,
      plan: {
        faults: [kill, restart],
      },
    }: RunResult): boolean => {
      const gap = longestWriteGap(history);
      return gap !== undefined && gap.toMs > (kill?.atMs ?? 0) && gap.fromMs < (restart?.atMs ?? 0);
    };
    const run = await atMachineSpeed(
      plan,
      (timed) => drill(timed, etcdTarget()),
      (it) => hasNewLeader(it) && isGapInOutage(it),
    );
    expect(failedChecks(run)).toEqual([]);
    expect(faultsOf(run)).toEqual([
      { fault: "kill", result: "done" },
      { fault: "restart", result: "done" },
      { fault: "healAll", result: "done" },
    ]);
    expect(leadersOf(run).length).toBeGreaterThan(1);
    expect(isGapInOutage(run)).toBe(true);
    expect(existsSync(join(run.logs, "n1.log"))).toBe(true);
  });

  test("members are added, promoted, made leader and removed under load", async () => {
    await drillOfMembers(etcdTarget());
  });

  test("an isolated leader is replaced while clients still reach it", async () => {
    const plan = drillPlanOf(
      [
        { atMs: 300, fault: { fault: "isolate", target: "leader" } },
        { atMs: 1_800, fault: { fault: "healNetwork" } },
      ],
      2_000,
    );
    const run = await atMachineSpeed(plan, (timed) => drill(timed, etcdTarget()), hasNewLeader);
    expect(failedChecks(run)).toEqual([]);
    expect(leadersOf(run).length).toBeGreaterThan(1);
  });

  test("a running cluster is not changed: a run without its faults is undecided, and existing keys are refused", async () => {
    const cluster = await startCluster({ target: "etcd", timeoutMs: 240_000 });
    try {
      const endpoints = cluster.endpoints.map((url) => url.replace("http://", ""));
      const plan = drillPlanOf([{ atMs: 500, fault: { fault: "kill", target: "leader", powerLoss: false } }], 1_500);
      // etcd 3.4 can answer a request for progress before it has sent the events.
      const watches = plan.watches.map((watch) => ({ ...watch, progressRequestMs: 0 }));
      const run = await drill({ ...plan, watches }, runningTarget(endpoints));
      expect(faultsOf(run)).toEqual([
        { fault: "kill", result: "skipped" },
        { fault: "healAll", result: "skipped" },
      ]);
      const undecided = run.checks.filter(({ verdict }) => verdict !== "holds");
      expect(undecided).toMatchObject([{ name: "faults", verdict: "unknown" }]);
      expect(undecided[0]?.detail).toContain("all 1 faults of the plan were skipped");
      expect(cluster.member("m1").state).toBe("running");
      await fetch(`${cluster.endpoints[0]}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' });
      await expect(drill(plan, runningTarget(endpoints))).rejects.toThrow(/needs an empty key space/);
    } finally {
      await cluster.close();
    }
  });

  test("a member that refuses an empty disk late is replaced, and its end is no violation", async () => {
    const plan = drillPlanOf(
      [
        { atMs: 500, fault: { fault: "wipeDisk", target: "follower" } },
        { atMs: 1_000, fault: { fault: "restart", target: "all" } },
      ],
      1_500,
    );
    const run = await atMachineSpeed(
      plan,
      (timed) => drill(timed, refusingEtcd({ afterSeconds: 6 })),
      (it) => /was removed/.test(detailsOf(it, /^restart/).join()),
    );
    expect(failedChecks(run)).toEqual([]);
    expect(detailsOf(run, /^restart/)).toEqual([
      expect.stringMatching(/refused to start on an empty disk and was removed and added again/),
    ]);
  });

  test("a member that refuses an empty disk without a majority does not delay the plan and is replaced later", async () => {
    const plan = drillPlanOf(
      [
        { atMs: 500, fault: { fault: "kill", target: "n1", powerLoss: false } },
        { atMs: 501, fault: { fault: "wipeDisk", target: "n2" } },
        { atMs: 502, fault: { fault: "restart", target: "n2" } },
        { atMs: 2_000, fault: { fault: "restart", target: "all" } },
      ],
      2_500,
    );
    const run = await atMachineSpeed(plan, (timed) => drill(timed, refusingEtcd({ afterSeconds: 0 })));
    expect(failedChecks(run)).toEqual([]);
    const [first = "", ...later] = detailsOf(run, /^(restart|heal)/);
    expect(first).toContain("n2 refused to start on an empty disk; without a majority it cannot be replaced yet");
    expect(later.join("; ")).toContain("n2 refused to start on an empty disk and was removed and added again");
  });

  test("an unsupported fault is skipped with a reason, and an interrupted run ends in order", async () => {
    const controller = new AbortController();
    const plan = drillPlanOf([{ atMs: 100, fault: { fault: "clockJump", target: "n1", byMs: 1_000 } }], 60_000, 1);
    const run = await drill(plan, etcdTarget(), controller.signal, ({ type }) => {
      if (type === "fault") controller.abort();
    });
    expect(faultsOf(run)).toEqual([{ fault: "clockJump", result: "skipped" }]);
    expect(run.checks.find(({ name }) => name === "run-complete")?.verdict).toBe("unknown");
    expect(run.verdict).toBe("unknown");
  });
});
