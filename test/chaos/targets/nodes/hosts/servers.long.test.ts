/*
 * Drills on three emulated machines: a hardened etcd, one with a slow start, Faultline's member, and ZooKeeper.
 */
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { at } from "../../../../../scenarios/plan/faults/timeline.ts";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";
import { begin, hostStates, lab, labFolder, labMsMax, useLab, whyNoLab } from "./lab.ts";
import { buildLatestEtcd, drill, faultline, runsIn, target } from "./operator.ts";
import { failedChecksOf, faultsOf, killAndPause, nodes, recipeWith, remember, restore, timing } from "./staging.ts";

const whyNot = whyNoLab();

describe.skipIf(whyNot)(whyNot ?? "servers on emulated hosts", { timeout: labMsMax }, () => {
  let latestEtcd = "";
  beforeAll(async () => {
    latestEtcd = await buildLatestEtcd();
  }, labMsMax);
  useLab();

  test.each([
    { setUp: "hardened", login: "admin", files: { cacert: "ca.pem", cert: "client.pem", key: "client-key.pem" } },
    { setUp: "member", login: "root", files: {} },
  ])("the three lines run on the set-up $setUp as $login", async ({ setUp, login, files }) => {
    if (setUp === "hardened") await lab("install", latestEtcd, "/usr/local/bin/etcd");
    await lab("set-up", setUp);
    const expectUnchanged = await remember(
      "",
      Object.entries(files).map(([flag, name]) => `--${flag}=${join(labFolder, name)}`),
    );
    const folder = temporaryFolder();
    const init = await faultline(folder, "init", "--nodes", `${login}@10.0.0.1`, "staging.yaml").ended;
    expect(init).toMatchObject({ code: 0, stderr: "", stdout: expect.stringContaining("needs no user") });
    expect(init.stdout).not.toContain("initial-cluster");
    for (const name of Object.values(files)) {
      expect(init.stdout).toContain(`the drill needs ${name}`);
      copyFileSync(join(labFolder, name), join(folder, name));
    }

    const dryRun = await faultline(folder, "drill", "leader-killed", target, "--dry-run").ended;
    expect(dryRun).toMatchObject({ code: 0, stdout: expect.stringContaining(`kill, on n1 (${login}@10.0.0.1`) });
    await expectUnchanged();

    const scenarios = ["leader-killed", "leader-cut-off", "stale-snapshot-restored"];
    const output = await faultline(folder, "drill", ...scenarios, target, "--seed=1", "--json").ended;
    const runs = runsIn(output);
    expect(runs.map(faultsOf)).toEqual(
      ["kill", "isolate", "restoreDisk"].map((name) => expect.arrayContaining([name])),
    );
    await expectUnchanged();
    expect(runs.map((run) => failedChecksOf(run, false))).toEqual([[], [], []]);
    expect(output.code, output.stderr).toBe(0);
    if (setUp !== "hardened") return;

    // The restored node may have become the leader since its copy, and then does not panic.
    const paths = Object.fromEntries(Object.entries(files).map(([key, name]) => [key, join(folder, name)]));
    const file = { ...parse(readFileSync(join(folder, "staging.yaml"), "utf8")), ...paths };
    const ofFollower = [at(500).copyDisk("follower", "old"), ...restore.slice(1), at(5_000).restart("all")];
    const restored = await drill(file, ofFollower).ended;
    expect(restored).toMatchObject({ code: 0, stdout: expect.stringContaining("that crash is the known panic") });
  });

  test("with a start of 30 s, leader-killed keeps the quorum, and reports the gap that another writer sees", async () => {
    await lab("set-up", "slow");
    const folder = temporaryFolder({ "staging.yaml": JSON.stringify({ nodes, ...timing, systemd: "etcd" }) });
    const writer = begin(["run", process.execPath, join(import.meta.dirname, "writer.mjs")]);
    const output = await faultline(folder, "drill", "leader-killed", target, "--seed=1", "--json").ended;
    writer.child.kill();
    const [run] = runsIn(output);
    const timesMs = (await writer.ended).stdout.trim().split("\n").map(Number);
    const gapMs = Math.max(...timesMs.map((ms, position) => ms - (timesMs[position - 1] ?? ms)));
    const waitsOf = (column: "served" | "writeGap") =>
      (run?.impacts ?? []).map(({ [column]: wait }) => (typeof wait === "string" ? Number.NaN : wait.ms));
    expect(waitsOf("served").length).toBeGreaterThan(1);
    expect(Math.min(...waitsOf("served"))).toBeGreaterThan(30_000);
    // A second kill during a start would stop the writes for most of that start.
    expect(gapMs).toBeLessThan(15_000);
    const reportedMs = Math.max(...waitsOf("writeGap"));
    const both = `the drill saw ${reportedMs} ms, and the writer ${gapMs} ms`;
    expect(Math.abs(reportedMs - gapMs), both).toBeLessThan(1_000);
    expect(failedChecksOf(run)).toEqual([]);
  });

  test("Debian's ZooKeeper is refused without the commands of the manual's recipe, and repaired with them", async () => {
    await lab("set-up", "zookeeper");
    await lab("run", process.execPath, join(import.meta.dirname, "warm-zookeeper.mjs"));
    const recipe = recipeWith("store: zookeeper");
    const before = await hostStates();
    const refused = await drill({ ...recipe, commands: {} }, killAndPause).ended;
    expect(refused).toMatchObject({ code: 3, stderr: expect.stringContaining("zookeeper has no main process") });
    const store = join(import.meta.dirname, "slow-zookeeper.ts");
    const [run] = runsIn(await drill({ ...recipe, store }, killAndPause).ended);
    expect([faultsOf(run), failedChecksOf(run)]).toEqual([["kill", "pause"], []]);
    expect(run?.checks.filter(({ name }) => name === "members-stay-up" || name === "member-logs")).toEqual([]);
    expect(await hostStates()).toEqual(before);
  });
});
