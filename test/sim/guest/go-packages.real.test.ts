/*
 * Unmodified Go packages in virtual time, under `faultline run` and `simulate`. The programs are in `programs/`.
 */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { run } from "../../../run-job.ts";
import { goPackageOf } from "../../../sim/guest/build/go-package.ts";
import { simulate } from "../../../sim.ts";
import { printedBy } from "../../kit/printed.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-go-test-"));
const [module, out] = [join(folder, "programs"), join(folder, "out")];
cpSync(join(import.meta.dirname, "programs"), module, { recursive: true });
const service = join(module, "service");

afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

const runWith = (options: string, ...rest: readonly string[]) =>
  printedBy(() => run(["--out", out, "--jobs", "1", ...options.split(" "), ...rest]));
const historyOf = (stderr: string): string =>
  readFileSync(join(dirname(/^report +(.*)/m.exec(stderr)?.[1] ?? ""), "history.jsonl"), "utf8");
const filesOf = (path: string): string[] => readdirSync(path, { recursive: true, encoding: "utf8" }).sort();

test("only a word that cannot be executed names a Go package", () => {
  writeFileSync(join(folder, "script.go"), "#!/bin/sh\n", { mode: 0o755 });
  expect(goPackageOf(join(folder, "script.go"))).toBeUndefined();
  expect(goPackageOf("go")).toBeUndefined();
  expect(goPackageOf(module)).toBeUndefined();
  expect(goPackageOf(join(service, "main.go"))).toMatchObject({ folder: service, isTest: false });
  expect(goPackageOf(join(module, "etcd"))).toMatchObject({ isTest: true });
  expect(() => goPackageOf("./...")).toThrow("give the folder of one");
});

test.for([
  ["--tls", "have no TLS"],
  ["--target etcd", "such as --target etcd@3.7.5"],
  ["--during true", "must be a Go package"],
  ["--member-flag=--max-txn-ops=9", "a stock etcd takes it"],
])("%s is refused with the command for real time", async ([options = "", reason = ""]) => {
  const { code, stderr } = await runWith(options, "--", service, "put");
  expect(stderr).toContain(reason);
  expect(stderr).toMatch(/go build -C \S+ -o (\S+) \. && .*faultline run .* -- \1 put\n/);
  expect(code).toBe(2);
});

test.for(["--faults stalls", "--target etcd@3.7.5"])("%s is refused for another command", async (options) => {
  const { code, stderr } = await runWith(options, "--", "true");
  expect(stderr).toContain("must be the folder of a Go package");
  expect(code).toBe(2);
});

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test("a failed seed is shrunk, and repeats exactly with other variables and threads", async () => {
    const options = "--checks all --ignore situations --server --instances 2 --seeds 20 --faults-s 60 --shrink-s 3600";
    const first = await runWith(`${options} --jobs 2`, "--", service, "register");
    expect(first.stderr).toContain("leased-key-lost: instance");
    expect(first.stderr).toMatch(/The shortest plan found has [12] faults? of \d\d/);
    expect(first.code).toBe(1);
    const history = historyOf(first.stderr);
    vi.stubEnv("FAULTLINE_SEED", /FAULTLINE_SEED=(\S+)/.exec(first.stderr)?.[1]);
    vi.stubEnv("UNREAD", "x".repeat(100_000));
    const again = await runWith(options, "--", service, "register");
    expect(historyOf(again.stderr)).toBe(history);
  });

  test("a correct service reaches its situations, and passing runs have reports on request", async () => {
    const options = "--checks all --server --instances 2 --seeds 2 --report-all";
    const { code, stdout, stderr } = await runWith(options, "--", service, "register-again");
    expect(stdout).toMatch(/^reached +.*holder-cut-off/m);
    expect(stdout).toMatch(/seed 2 .*\n +report .*report\.html/);
    // After the first refusal, the port stays closed while its member is down.
    const membersDown = historyOf(/report +\S+members-down\S+/.exec(stdout)?.[0] ?? "");
    expect(membersDown.match(/"connection refused".*/g)?.length).toBeLessThanOrEqual(2);
    expect(stdout + stderr).not.toContain("warning");
    expect(code).toBe(0);
  });

  test("a service has its files, ports, signals and helpers, and changes no file of the user", async () => {
    const config = join(module, "config.txt");
    const before = [...filesOf(module), "config.txt"].sort();
    const helpers = ["--setup", `${service} put setup done`, "--then", "cat {dir}/instance-2.* | tr '\\n' +"];
    writeFileSync(config, "its-config");
    const options = "--server --instances 2 --faults none --seeds 1 --report-all --wait-s 3600";
    const { stdout } = await runWith(options, ...helpers, "--", service, "surroundings", config);
    const history = historyOf(stdout.replace(/^ +/gm, ""));
    expect(history).toContain("instance-2 read its-config, reached instance-1, found the set-up: true+its-config");
    expect(history).toContain("got terminated");
    expect(filesOf(module)).toEqual(before);
  });

  test("a stalled goroutine is named by its function and line", async () => {
    const { code, stderr } = await runWith("--server --faults stalls --seeds 20", "--", service, "race");
    expect(stderr).toMatch(/a goroutine stalls for \d+ ms in main\.race \(main\.go:\d+\)/);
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
    const { code, stderr } = await runWith("--checks all --server --target etcd@3.5.2", "--", service, "register");
    expect(stderr).toContain("The situation holder-cut-off fails with 1 fault");
    expect(stderr).toContain("tested  etcd 3.5.2");
    expect(code).toBe(1);
  });
});
