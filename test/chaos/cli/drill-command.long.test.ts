/*
 * `faultline drill` with served disks and network namespaces: machines without the needed privileges, interrupted
 * drills, and what remains afterwards.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import type { FaultRow } from "../../../reports/explain/verdict.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";
import type { Plan } from "../../../scenarios/plan/plan.ts";
import { builtProgram } from "../../kit/build.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { whyNoFuse } from "../drill/disk/why.ts";
import { drillPlanOf, failedChecks, runIn } from "../drill/drill-plan.ts";
import {
  begin,
  createFolders,
  directory,
  drill,
  drillCommand,
  endlessPlan,
  isRecorded,
  nothingIsLeft,
  planFile,
  processesOfOurs,
  recordedIn,
  temporary,
} from "../drill/drill-process.ts";
import { unshared, whyNoNamespaces } from "../drill/namespaces/why.ts";
import { patientPlanOf } from "../drill/patient-plan.ts";
import { acceptedIn, lastLeaderIn, now } from "../drill/scripted-drill.ts";

beforeEach(createFolders);

test.skipIf(whyNoFuse !== undefined).each(["SIGINT", "SIGKILL"] as const)(
  `%s while a member waits for its disk leaves no process and no mount ${whyNoFuse ?? ""}`,
  async (signal) => {
    const out = join(directory, "out");
    const stall = { fault: "interrupt", after: "logSyncStarted", by: "stallDisk", target: "self" } as const;
    const plan = patientPlanOf({
      voters: 1,
      faults: [{ atMs: 0, fault: { ...stall, count: 1, delayMs: 0, forMs: 200_000 } }],
    });
    const { child, ended } = begin(drillCommand("--plan", planFile(plan), "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"slowFile"'), "the stalled disk");
    expect(readFileSync("/proc/mounts", "utf8")).toContain(temporary);
    child.kill(signal);
    // The server of the disks shares the drill's standard error, so this also waits for its end.
    await ended;
    await waitUntil(() => processesOfOurs().length + readdirSync(temporary).length === 0, "the removal");
    nothingIsLeft();
  },
);

/** The process and all its descendants, parents first. */
const familyOf = (pid: number): number[] => [
  pid,
  ...readdirSync(`/proc/${pid}/task`)
    .flatMap((task) => readFileSync(`/proc/${pid}/task/${task}/children`, "utf8").match(/\d+/g) ?? [])
    .flatMap((child) => familyOf(Number(child))),
];

test.skipIf(whyNoFuse !== undefined)(
  `the next drill removes what a killed job has left, but nothing of a running drill ${whyNoFuse ?? ""}`,
  async () => {
    const out = join(directory, "out");
    const slow = { fault: "slowFile", target: "n1", call: "rename", file: "any", byMs: 1 } as const;
    const plan = drillPlanOf([{ atMs: 0, fault: slow }], 240_000, 1);
    const { child, ended } = begin(drillCommand("--plan", planFile(plan), "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline"), '"slowFile"'), "the first fault");
    const names = readdirSync(temporary);
    expect((await drill("--probe")).code).toBe(0);
    const family = familyOf(child.pid ?? expect.fail("the drill has no process"));
    // A stopped drill starts no new exit guard, and the old ones end before they can clean up.
    child.kill("SIGSTOP");
    for (const pid of family.toReversed()) process.kill(pid, "SIGKILL");
    await ended;
    expect(readdirSync(temporary)).toEqual(names);
    expect(readFileSync("/proc/mounts", "utf8")).toContain(temporary);
    expect((await drill("--probe")).code).toBe(0);
    nothingIsLeft();
  },
);

describe.skipIf(whyNoNamespaces !== undefined)(`with --network netns ${whyNoNamespaces ?? ""}`, () => {
  const inside = (script: string, command: readonly string[]): readonly string[] => {
    const quoted = command.map((word) => `'${word}'`).join(" ");
    return [...unshared(), "sh", "-c", `set -e; ${script}; exec ${quoted}`];
  };

  /** @param wrap returns the command that runs the drill's command */
  const withNamespaces =
    (target: string, wrap = (command: readonly string[]) => command) =>
    async (plan: Plan) => {
      const args = ["--plan", planFile(plan), "--target", target, "--network", "netns", "--json", "--verbose"];
      const { code, stdout, stderr } = await begin(wrap(drillCommand(...args, "--out", join(directory, "out")))).ended;
      if (stdout === "") throw new Error(stderr);
      const json: { verdict: string; network: string; run: string; faults: FaultRow[] } = JSON.parse(stdout);
      return { code, stderr, ...json, ...runIn(json.run) };
    };

  /** The links of n1 stay cut until the others have acknowledged a write, so that the cuts stop data on any machine. */
  const core = ["n2", "n3"];
  const linkFaults = [
    now.isolate("n1"),
    at(200).cutOneWay({ from: "n2", to: "n3" }),
    at(200).links({ minDelayMs: 5, maxDelayMs: 20, lossPpm: 20_000, duplicatePpm: 0, reorderPpm: 0 }),
    at(1_400).clogLinks("n2"),
  ];
  /** At least one of these begins a term, which every member writes to its disk. */
  const newTerm = [now.transferLeader("n2"), now.transferLeader("n3")];

  test("link faults drop packets, and all checks hold", async () => {
    const links = execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" });
    const run = await withNamespaces("faultline")(
      patientPlanOf({ load: "all", faults: linkFaults, safetyMs: 2_000, core }),
    );
    expect(run.faults.filter(({ result }) => result !== "done")).toEqual([]);
    expect(run.faults.map(({ detail }) => detail)).toContain("delay 5..20 ms by a proxy, 20000 ppm of packets lost");
    expect(failedChecks(run)).toEqual([]);
    expect(run).toMatchObject({ code: 0, network: "netns" });

    nothingIsLeft();
    expect(execFileSync("ip", ["-oneline", "link"], { encoding: "utf8" })).toBe(links);
  });

  test.skipIf(whyNoStockEtcd !== undefined)("link faults drop packets of a stock etcd", async () => {
    const run = await withNamespaces("etcd")(patientPlanOf({ faults: linkFaults, safetyMs: 2_000, core }));
    expect(run.faults.filter(({ result }) => result !== "done")).toEqual([]);
    expect(failedChecks(run)).toEqual([]);

    nothingIsLeft();
  });

  test.for(["faultline", "etcd"])("an isolated leader of %s is replaced", async (target, { skip }) => {
    skip(target === "etcd" && whyNoStockEtcd !== undefined, whyNoStockEtcd);
    const out = join(directory, "out");
    const plan = planFile(patientPlanOf({ faults: [now.transferLeader("n1"), at(500).isolate("n1")] }));
    const { child, ended } = begin(
      drillCommand("--plan", plan, "--target", target, "--network", "netns", "--out", out),
    );
    await waitUntil(() => {
      const history = recordedIn(join(out, `steady-11-${target}-netns`));
      const cut = history.findIndex((event) => event.type === "fault" && event.fault === "isolate");
      return cut > 0 && lastLeaderIn({ history })?.member !== "n1" && acceptedIn(history.slice(cut)).includes("put");
    }, "a write under another leader");
    child.kill("SIGINT");
    expect((await ended).code).toBe(130);
    nothingIsLeft();
  });

  test("a member's disk is filled completely, and all checks hold", async () => {
    const faults = [now.fillDisk("n1"), ...newTerm, at(2_000).mendDisk("n1"), at(2_000).disarmAlarms()];
    const run = await withNamespaces("faultline")(patientPlanOf({ load: "all", faults, safetyMs: 2_200 }));
    expect(run.faults[0]?.detail).toMatch(/^its disk is full: the last \d{8,} bytes were written$/);
    expect(failedChecks(run)).toEqual([]);
    nothingIsLeft();
  });

  const asOtherUser = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  /** Needs root to change the user, and a checkout that other users can read. */
  const canRunAsOtherUser = (): boolean =>
    process.getuid?.() === 0 &&
    spawnSync("setpriv", [...asOtherUser.slice(1), "test", "-r", builtProgram]).status === 0;
  test.skipIf(!canRunAsOtherUser())("an ordinary user's drill runs as root of a user namespace", async () => {
    const faults = [now.isolate("n1"), now.fillDisk("n2"), ...newTerm];
    const out = join(directory, "out");
    mkdirSync(out);
    for (const path of [directory, temporary, out]) chmodSync(path, 0o777);
    const asUser = withNamespaces("faultline", (command) => [...asOtherUser, ...command]);
    const run = await asUser(patientPlanOf({ faults, safetyMs: 1_000, core }));
    expect(run.faults.slice(0, 2)).toMatchObject(["isolate", "fillDisk"].map((fault) => ({ fault, result: "done" })));
    expect(run.verdict).toBe("holds");
    nothingIsLeft();
  });

  test("Ctrl-C reaches the drill inside the namespaces once, and nothing is left behind", async () => {
    const out = join(directory, "out");
    const running = begin(drillCommand("--plan", endlessPlan(), "--network", "netns", "--out", out));
    await waitUntil(() => isRecorded(join(out, "steady-11-faultline-netns"), '"return"'), "an answer to a client");
    running.child.kill("SIGINT");
    const { code, stdout, stderr } = await running.ended;
    expect(stdout).toMatch(/^report .*steady-.*^unknown +1 run, 1 undecided/ms);
    expect(stderr.split("to exit immediately").length).toBe(2);
    expect(code).toBe(130);
    nothingIsLeft();
  });

  test("the drill inside the namespaces ends in order when the outer process is killed", async () => {
    const plan = endlessPlan();
    const running = begin(drillCommand("--plan", plan, "--network", "netns", "--out", join(directory, "out")));
    await waitUntil(() => processesOfOurs("--data-dir").length > 0, "the member");
    running.child.kill("SIGKILL");
    // The inner drill keeps the output open until it has written its report.
    await running.ended;
    nothingIsLeft();
  });

  test("without nft, a plan with link faults is refused with that reason", async () => {
    const hidden = "for nft in /usr/sbin/nft /sbin/nft; do [ ! -e $nft ] || mount --bind /dev/null $nft; done";
    const plan = patientPlanOf({ voters: 1, faults: [now.isolate("n1")], safetyMs: 100 });
    await expect(withNamespaces("faultline", (command) => inside(hidden, command))(plan)).rejects.toThrow(
      /--network netns: kill, pause, clogLinks,.*cannot have its fault isolate: nft is not installed/s,
    );
  });

  test("without namespaces, netns is refused with the reason and auto uses the proxy", async () => {
    const forbidden = "echo 0 > /proc/sys/user/max_net_namespaces";
    const outer = ["unshare", "--user", "--map-root-user", "sh", "-c"];
    const asked = (network: string): readonly string[] => [
      ...outer,
      `${forbidden}; exec ${drillCommand("--probe", "--network", network).join(" ")}`,
    ];
    const refused = await begin(asked("netns")).ended;
    expect(refused.stderr).toMatch(
      /--network netns is not possible on this machine: as root: .*unshare.*--network proxy needs no/,
    );
    expect(refused.code).toBe(2);
    const auto = await begin(asked("auto")).ended;
    expect(auto.stderr).toContain("using --network proxy, because network namespaces are not possible: as root: ");
    expect(auto.stdout).toContain("--network proxy:");
    expect(auto.code).toBe(0);
  });

  test("a full disk below --out ends the drill in order with exit code 3 and the remedy", async () => {
    const out = join(directory, "small");
    mkdirSync(out);
    const small = `ip link set lo up; mount -t tmpfs -o size=800k tmpfs ${out}`;
    const running = begin(inside(small, drillCommand("--plan", endlessPlan(), "--out", out)));
    const { code, stderr } = await running.ended;
    expect(stderr).toContain(`the run cannot be written below ${out}: ENOSPC`);
    expect(stderr).toContain("free some space, or choose another directory with --out");
    expect(code).toBe(3);
    nothingIsLeft();
  });
});
