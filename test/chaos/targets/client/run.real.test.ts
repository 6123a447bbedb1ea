/*
 * `faultline run` as a process: its proxy, its verdicts, its signals and its refusals. run.long.test.ts has the rarer cases.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { isAlive } from "../../cluster/is-alive.ts";
import { node, oneMember, oneSeed, start } from "./kit.ts";

test("a lost update fails by the command of --then, and the report has the calls and output of both instances", async () => {
  const options = [...oneMember, "--instances", "2", "--json", "--then", `'${node}' expect-two.mjs`];
  const { code, stdout, stderr } = await start(options, [node, "lose.mjs", "{dir}", "{instance}"]).ended;
  expect(stderr).toMatch(/the command of --then ended with exit code 1\n +\| the counter is 1\n/);
  expect(stderr).toMatch(/repeat +FAULTLINE_SEED=1 faultline run .* -- .*lose\.mjs '\{dir\}'/);
  expect(code).toBe(1);
  const { verdict, run } = JSON.parse(stdout);
  expect(verdict).toBe("violated");
  const history = readFileSync(join(run, "history.jsonl"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  for (const caller of ["instance 1", "instance 2"]) {
    expect(history).toContainEqual(expect.objectContaining({ caller, kind: "output", text: "added 1 to 0" }));
    expect(history).toContainEqual(expect.objectContaining({ caller, operation: { op: "put", key: "n", value: "1" } }));
  }
});

test("gRPC calls pass the proxy, and the member list names the proxy", async () => {
  const script = `ctl() { '${node}' '${builtProgram}' etcdctl "$@"; }; ctl lock name echo held && ctl member list | grep -F "$ETCD_ENDPOINTS"`;
  const { code, stdout, stderr } = await start([...oneMember, "--seed", "1"], ["sh", "-c", script]).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(stdout).toMatch(/^run +faultline .*, from seed 1\n.*^holds +1 run/ms);
});

test("a command that ends before its first fault has no verdict", async () => {
  // These faults wait for calls on keys and leases.
  const options = ["--members", "1", "--seed", "1", "--faults", "criticalMoments"];
  const { code, stdout } = await start(options, [node, "-e", "fetch('{endpoint}/version')"]).ended;
  expect(stdout).toMatch(
    /^untested faults were requested, but no seed made one; the program must run longer\nreport .*\nunknown /m,
  );
  expect(code).toBe(1);
});

test("a named rule without anything to judge makes the command unknown, in JSON, on the page and in JUnit", async () => {
  const options = [...oneSeed, "--checks", "watch-lost", "--ignore", "leases", "--json"];
  const { code, stdout } = await start(options, [node, "once.mjs"]).ended;
  const { verdict, command } = JSON.parse(stdout);
  expect([code, verdict, command.verdict]).toEqual([1, "holds", "unknown"]);
  expect(command.untested).toContainEqual(expect.objectContaining({ name: "watch-lost", isRequired: true }));
  for (const file of [command.page, join(dirname(command.page), "junit.xml")]) {
    expect(readFileSync(file, "utf8")).toMatch(/no fault ended a watch.*the check leases is ignored/s);
  }
});

test.each(["SIGINT", "SIGKILL"] as const)("no instance is left after %s", async (signal) => {
  const { child, ended, pids, cwd } = start(
    [...oneMember, "--server", "--faults-s", "200"],
    ["sh", "-c", `'${node}' server.mjs pids; true`],
  );
  await waitUntil(() => pids().length > 0, "the start of the instance");
  child.kill(signal);
  const { stdout } = await ended;
  expect(child.signalCode ?? child.exitCode).toBe(signal === "SIGINT" ? 130 : signal);
  await waitUntil(() => !pids().some(isAlive), "the end of the instance");
  if (signal === "SIGKILL") return;
  expect(stdout).toMatch(/^untested the command was interrupted after 0 runs\nunknown /m);
  expect(readdirSync(join(cwd, "out"))).toEqual([]);
});

test.each([
  ["does not exist", [], ["no-such-program"], 2, /no-such-program cannot be run .*give a program in PATH/],
  [
    "fails before a call",
    [],
    ["sh", "-c", "echo no module; exit 7"],
    2,
    /exit code 7 before its first call.*\n +\| no module/,
  ],
  ["has an empty --then", ["--then", ""], ["true"], 2, /the command is empty/],
  ["has two of --then", ["--then", "false", "--then", "true"], ["true"], 2, /given twice; join its commands with &&/],
  ["names an unknown port", ["--free-ports", "http"], ["true", "{sql-port}"], 2, /add sql to --free-ports/],
  ["has one port in --then", ["--free-ports", "a", "--then", "true {a-port}"], ["true"], 2, /\{a-ports\} lists/],
  ["has an unknown fault", ["--faults", "crash"], ["true"], 2, /"crash" is no kind of fault; write kill or powerLoss/],
])("a command that %s is refused with the remedy", async (_name, options, command, code, text) => {
  expect(await start([...oneMember, ...options], command).ended).toMatchObject({
    code,
    stderr: expect.stringMatching(text),
  });
});
