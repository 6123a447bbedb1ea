/*
 * Campaigns of unmodified Go packages in virtual time, under `faultline run` and `simulate`.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, test, vi } from "vitest";
import { simulate } from "../../../sim.ts";
import { buildMsMax, whyNoGo } from "./go.ts";
import { copyOfPrograms, historyOf } from "./go-programs.ts";

const { folder, module, out, service, runWith } = copyOfPrograms();
const noGo = whyNoGo();

afterEach(() => vi.unstubAllEnvs());

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a failed seed is shrunk, and repeats exactly with other variables and threads", async () => {
    const options = "--checks all --ignore situations --server --instances 2 --seeds 20 --faults-s 60 --shrink-s 3600";
    const first = await runWith(`${options} --jobs 2`, "--", service, "register");
    expect(first.stdout).toContain("leased-key-lost: instance");
    expect(first.stdout).toMatch(/The shortest plan found has [12] faults? of \d\d/);
    expect(first.code).toBe(1);
    const history = historyOf(first.stdout);
    vi.stubEnv("FAULTLINE_SEED", /FAULTLINE_SEED=(\S+)/.exec(first.stdout)?.[1]);
    vi.stubEnv("UNREAD", "x".repeat(100_000));
    const again = await runWith(options, "--", service, "register");
    expect(historyOf(again.stdout)).toBe(history);
  });

  test("a correct service reaches its situations, and passing runs have reports on request", async () => {
    const options = "--checks all --server --instances 2 --seeds 2 --pairs 2 --report-all";
    const { code, stdout, stderr } = await runWith(options, "--", service, "register-again");
    expect(stdout).toMatch(/^tried +situations: .*holder-cut-off/m);
    expect(stdout).toMatch(/seed 2 .*\nreport .*report\.html/);
    // After the first refusal, the port stays closed while its member is down.
    const membersDown = historyOf(/report +\S+members-down\S+/.exec(stdout)?.[0] ?? "");
    expect(membersDown.match(/"connection refused".*/g)?.length).toBeLessThanOrEqual(2);
    expect(stdout + stderr).not.toMatch(/warning|^excused/m);
    expect(code).toBe(0);
  });

  test("a recovery that works only once holds in each situation and seed, and fails in a pair", async () => {
    const { code, stdout } = await runWith("--checks all --server", "--", service, "register-twice");
    expect(stdout.match(/^tried .* → violated$/gm)).toEqual([
      expect.stringContaining("situation holder-cut-off+holder-cut-off"),
    ]);
    expect(stdout).toMatch(/^failure +leased-key-lost: .*FAULTLINE_SEED=holder-cut-off\+holder-cut-off /ms);
    expect(code).toBe(1);
  });

  test("with --keep-going, all runs are made, and their common cause is explained once", async () => {
    const options = "--checks all --server --seeds 1 --pairs 0 --keep-going --verbose";
    const { code, stdout } = await runWith(options, "--", service, "register");
    expect(stdout).toMatch(
      /situation holder-paused [^\n]* → violated$.* seed 1 .* situation holder-cut-off [^\n]* → violated$/ms,
    );
    expect(stdout.match(/^ +usual repair: /gm)).toHaveLength(1);
    expect(code).toBe(1);
  });

  test.for([
    ["cgo", "because example.com/programs/cgo uses cgo"],
    ["linux", "calls that only Linux has"],
  ])("the package %s gets the reason and the command for real time", async ([name = "", reason = ""]) => {
    const { code, stderr } = await runWith("--seeds 1", "--", join(module, name));
    expect(stderr).toContain(reason);
    expect(stderr).toContain("To run it in real time:\n  go build");
    expect(code).toBe(2);
  });

  test("simulate runs a program and tests in a workspace with a later go line", async () => {
    writeFileSync(join(folder, "go.work"), "go 1.99\n\nuse ./programs\n");
    // This file does not make the library a program.
    writeFileSync(join(module, "etcd", "tools.go"), "//go:build tools\n\npackage main\n");
    const tests = (name: string) =>
      simulate({ limitMs: 4_000_000, out }, async ({ spawn }) => {
        const spawned = spawn("tests", join(module, "etcd"), { args: ["-run", name] });
        await spawned.result;
        return spawned.output;
      });
    try {
      expect(await tests("Lease")).toMatchObject([{ result: "PASS\n" }]);
      await expect(tests("Wrong")).rejects.toThrow("this test always fails");
    } finally {
      rmSync(join(folder, "go.work"));
    }
    const restarts = () =>
      simulate({ seeds: 2, faults: "all", out }, async ({ spawn, sleep, heal }) => {
        const spawned = spawn("service", service, { args: ["panic"], restartAfterMs: 1_000 });
        await sleep(5_000);
        await heal();
        await sleep(5_000);
        return spawned.incarnation;
      });
    const [first, again] = [await restarts(), await restarts()];
    expect(first[0]?.result).toBeGreaterThan(2);
    expect(again.map(({ digest }) => digest)).toEqual(first.map(({ digest }) => digest));
  });

  test("the members can be a stock etcd", async () => {
    const { code, stdout } = await runWith("--checks all --server --target etcd@3.5.2", "--", service, "register");
    expect(stdout).toContain("The situation holder-cut-off fails with 1 fault");
    expect(stdout).toContain("run      etcd 3.5.2");
    expect(code).toBe(1);
  });
});
