/*
 * The host of guests with a tiny Go server under `faultline run`: files, sockets, signals, stalls and exact replay.
 */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { goPackageOf, meantTestsOf } from "../../../sim/go/compile/sources/go-package.ts";
import { buildMsMax, whyNoGo } from "./go.ts";
import { copyOfPrograms, historyOf } from "./go-programs.ts";

const { folder, module, service, runWith } = copyOfPrograms();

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

test("a flag of go test that needs real time is refused by its name", async () => {
  const { code, stderr } = await runWith("--seeds 1", "--", join(module, "etcd"), "-race", "-run", "Wrong");
  expect(stderr).toMatch(/^faultline: -race of go test works only in real time\n.*\n.* -c -race .* -test\.run Wrong\n/);
  expect(code).toBe(2);
});

test("a program that gets the flags of tests is told the file of its tests", () => {
  const program = { written: "./etcd/", folder: join(module, "etcd"), isTest: false };
  expect(meantTestsOf(program, ["-run", "Wrong"])).toBe("./etcd/etcd_test.go");
  expect(meantTestsOf(program, ["-v"])).toBeUndefined();
});

test("--faults stallProcess is refused for another command", async () => {
  const { code, stderr } = await runWith("--faults stallProcess", "--", "true");
  expect(stderr).toContain("must be the folder of a Go package");
  expect(code).toBe(2);
});

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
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

  test("a stalled goroutine is named by its function and line, and the run repeats exactly", async () => {
    const race = () => runWith("--server --faults stallProcess --seeds 20 --no-shrink", "--", service, "race");
    const { code, stdout } = await race();
    expect(stdout).toMatch(/a goroutine stalls for \d+ ms in main\.race \(main\.go:\d+\)/);
    expect(stdout).toMatch(/ call +instance 1: put "key" .* · in main\.race \(main\.go:\d+\)/);
    expect(code).toBe(1);
    const history = historyOf(stdout);
    expect(historyOf((await race()).stdout)).toBe(history);
  });
});
