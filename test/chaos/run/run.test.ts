/*
 * `faultline run` as a process, with small programs and a stock etcdctl.
 */
import events from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { builtProgram } from "../../kit/build.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { isAlive } from "../cluster/is-alive.ts";
import { node, once, oneMember, oneSeed, start } from "./kit.ts";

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

test("a server behind a shell is killed and started again, its history holds, and no process is left", async () => {
  const options = [
    "--seed",
    "7",
    "--server",
    "--faults",
    "processCrashes,crashes,lostReplies",
    "--faults-s",
    "4",
    // The checks need one answered write, however slow the machine is during the faults.
    "--then",
    `until ${once}; do :; done`,
    "--json",
  ];
  const { ended, pids, cwd } = start(options, ["sh", "-c", `'${node}' server.mjs pids; true`]);
  const { code, stdout, stderr } = await ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  const { verdict, faults } = JSON.parse(stdout);
  expect(verdict).toBe("holds");
  for (const fault of ["killProcess", "restartProcess"]) {
    expect(faults).toContainEqual(expect.objectContaining({ fault, result: "done" }));
  }
  expect(pids().filter(isAlive)).toEqual([]);
  expect(readdirSync(join(cwd, "out"))).toEqual([]);
});

test("gRPC calls pass the proxy, and the member list names the proxy", async () => {
  const script = `ctl() { '${node}' '${builtProgram}' etcdctl "$@"; }; ctl lock name echo held && ctl member list | grep -F "$ETCD_ENDPOINTS"`;
  const { code, stdout, stderr } = await start([...oneMember, "--seed", "1"], ["sh", "-c", script]).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  expect(stdout).toMatch(/^holds .* seed 1 on faultline/);
});

test("etcdctl can take its endpoints from the flag, and gets no variables of the operator's own cluster", async () => {
  const command = [node, builtProgram, "etcdctl", "--endpoints", "{endpoints}", "put", "key", "value"];
  const env = { ETCDCTL_CACERT: "/no/such/file", ETCDCTL_USER: "operator" };
  expect(await start(oneSeed, command, env).ended).toMatchObject({ code: 0, stderr: "" });
});

test("--then finds the output of the instances in a directory whose path has a blank", async () => {
  const TMPDIR = join(temporaryFolder({}), "my job");
  mkdirSync(TMPDIR);
  const options = [...oneSeed, "--then", `test "$(cat {dir}/instance-*.out '{dir}/mark')" = "$(printf 'a\\nb')"`];
  const { ended } = start(options, ["sh", "-c", `${once}; echo a; echo b >{dir}/mark`], { TMPDIR });
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
});

test("no call goes to the company's proxy, and a command keeps its own exceptions", async () => {
  const proxy = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void proxy.close());
  await events.once(proxy, "listening");
  const env = {
    http_proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    no_proxy: "",
    NO_PROXY: "own",
  };
  const script = `${once} && test "$no_proxy $NO_PROXY" = "own,127.0.0.1 own,127.0.0.1"`;
  expect(await start(oneSeed, ["sh", "-c", script], env).ended).toMatchObject({ code: 0, stderr: "" });
});

test("a command that ends before its first fault has no verdict", async () => {
  // These faults wait for calls on keys and leases.
  const options = ["--members", "1", "--seed", "1", "--faults", "criticalMoments"];
  const { code, stdout } = await start(options, [node, "-e", "fetch('{endpoint}/version')"]).ended;
  expect(stdout).toMatch(/^unknown +faults were requested, but no seed made one; the program must run longer$/m);
  expect(code).toBe(1);
});

test("a fault between the last call of a command and its end does not count", async () => {
  const isCompacted = `'${node}' '${builtProgram}' etcdctl get n --rev 1 2>&1 | grep compacted`;
  const options = [
    ...["--members", "1", "--seed", "1", "--faults", "compactions", "--faults-s", "200"],
    ...["--ready", "test -e called", "--beside", `until ${isCompacted}; do :; done; touch compacted`],
  ];
  const script = `${once}; touch called; until [ -e compacted ]; do sleep 0.1; done`;
  const { code, stdout } = await start(options, ["sh", "-c", script]).ended;
  expect(stdout).toMatch(/, [1-9]\d* faults?\nunknown +faults were requested, but no seed made one/);
  expect(code).toBe(1);
});

test("a run survives a line longer than any string, and the removal of its directory", async () => {
  const script = `${once}; head -c 600000000 /dev/zero >&2; rm -r {dir}; echo later`;
  const { ended } = start([...oneSeed, "--then", "grep later {dir}/instance-1.out"], ["sh", "-c", script]);
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
});

test("a noisy instance keeps its last line in the report, and displaces no other output", async () => {
  const options = [...oneSeed, "--json", "--then", "echo checked; false"];
  const { stdout } = await start(options, ["sh", "-c", `${once}; seq 100000`]).ended;
  const history = readFileSync(join(JSON.parse(stdout).run, "history.jsonl"), "utf8");
  expect(history).toMatch(/lines are not recorded.*"text":"100000".*"text":"checked"/s);
});

test.each([
  ["a command", []],
  ["a server", ["--server", "--faults-s", "1"]],
])("the background processes of %s outlive it, get time after SIGTERM, and end with the seed", async (_name, more) => {
  const { ended, pids, cwd } = start(
    [...oneSeed, ...more, "--then", "kill -0 $(cat pids)"],
    ["sh", "daemons.sh", node],
  );
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
  expect(pids()).toHaveLength(3);
  expect(pids().filter(isAlive)).toEqual([]);
  expect(existsSync(join(cwd, "shut-down"))).toBe(true);
});

test.each(["SIGINT", "SIGKILL"] as const)("no instance is left after %s", async (signal) => {
  const { child, ended, pids, cwd } = start(
    [...oneMember, "--server", "--faults-s", "200"],
    ["sh", "-c", `'${node}' server.mjs pids; true`],
  );
  await waitUntil(() => pids().length > 0, "the start of the instance");
  child.kill(signal);
  await ended;
  expect(child.signalCode ?? child.exitCode).toBe(signal === "SIGINT" ? 130 : signal);
  await waitUntil(() => !pids().some(isAlive), "the end of the instance");
  if (signal === "SIGINT") expect(readdirSync(join(cwd, "out"))).toEqual([]);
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
  [
    "never connects",
    ["--wait-s", "1"],
    ["sleep", "600"],
    2,
    /made no call within 1 s \(--wait-s\); let it read \$ETCD_ENDPOINTS/,
  ],
  ["expects standard input", [], ["sh", "-c", "read line"], 2, /has no standard input; .* sh -c '… <file'/],
  ["is one quoted word", [], ["python worker.py"], 2, /write its arguments as separate words/],
  ["has a --then that does not exist", ["--then", "no-such-program"], [node, "once.mjs"], 2, /--then cannot be run/],
  ["has an empty --then", ["--then", ""], ["true"], 2, /the command is empty/],
  ["has two of --then", ["--then", "false", "--then", "true"], ["true"], 2, /given twice; join its commands with &&/],
  ["names an unknown port", ["--free-ports", "http"], ["true", "{sql-port}"], 2, /add sql to --free-ports/],
  ["has one port in --then", ["--free-ports", "a", "--then", "true {a-port}"], ["true"], 2, /\{a-ports\} lists/],
  ["has an unknown fault", ["--faults", "crash"], ["true"], 2, /"crash" is unknown; give all, none, or a list of/],
])("a command that %s is refused with the remedy", async (_name, options, command, code, text) => {
  expect(await start([...oneMember, ...options], command).ended).toMatchObject({
    code,
    stderr: expect.stringMatching(text),
  });
});
