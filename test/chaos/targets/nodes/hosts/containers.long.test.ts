/*
 * Drills of etcd in Docker and Podman, on three emulated machines.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { hostStates, lab, labMsMax, on, useLab, whyNoLab } from "./lab.ts";
import { buildLatestEtcd, drill, faultline, runsIn, target, untilHealthy } from "./operator.ts";
import { failedChecksOf, faultsOf, killAndPause, recipeWith, timing } from "./staging.ts";

const whyNot = whyNoLab();

describe.skipIf(whyNot)(whyNot ?? "containers on emulated hosts", { timeout: labMsMax }, () => {
  let latestEtcd = "";
  beforeAll(async () => {
    latestEtcd = await buildLatestEtcd();
  }, labMsMax);
  useLab();

  test.each(["published", "podman"])("the guide's lines run on containers of the set-up %s", async (setUp) => {
    await lab("install", latestEtcd, "/usr/local/bin/etcd");
    await lab("set-up", setUp);
    await untilHealthy();
    const folder = temporaryFolder();
    const init = await faultline(folder, "init", "--nodes", "admin@10.0.0.1", "staging.yaml").ended;
    expect(init).toMatchObject({ code: 0, stderr: "" });
    const scenarios = ["leader-killed", "leader-cut-off", "stale-snapshot-restored"];
    const output = await faultline(folder, "drill", ...scenarios, target, "--seed=1", "--json").ended;
    expect(runsIn(output).map((run) => failedChecksOf(run, false))).toEqual([[], [], []]);
    expect(output.code, output.stderr).toBe(0);
    expect((await hostStates()).join()).not.toContain("faultline");
  });

  test("the manual's recipe for containers works on Docker, and keeps their restart policy", async () => {
    await lab("set-up", "containers");
    const recipe = recipeWith("docker kill");
    const file = { ...recipe, ...timing, nodes: recipe.nodes.map((node) => ({ ...node, ssh: "root@10.0.0.1" })) };
    const [run] = runsIn(await drill(file, killAndPause).ended);
    expect([faultsOf(run), failedChecksOf(run)]).toEqual([["kill", "pause"], []]);
    await on(1, "kill -KILL $(docker inspect --format '{{.State.Pid}}' etcd1 etcd2 etcd3)");
    const restarts = () => on(1, "docker inspect --format '{{.RestartCount}}' etcd1 etcd2 etcd3");
    await waitUntil(async () => (await restarts()) === "1\n1\n1\n", "a restart of each container");
  });
});
