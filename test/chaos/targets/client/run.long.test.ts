/*
 * `faultline run` as a process, with unusual commands and surroundings.
 */
import events from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { waitUntil } from "../../../kit/wait-until.ts";
import { isAlive } from "../../cluster/is-alive.ts";
import { node, once, oneMember, oneSeed, plainPass, start } from "./kit.ts";

test("a server behind a shell is killed and started again, its history holds, and no process is left", async () => {
  const options = [
    "--seed",
    "7",
    "--server",
    "--faults",
    "processCrashes,crashes,lostReply",
    "--faults-s",
    "4",
    // The checks need one answered write, however slow the machine is during the faults.
    "--then",
    `until ${once}; do :; done`,
    "--json",
  ];
  const { ended, pids, cwd } = start(options, ["sh", "-c", `'${node}' server.mjs pids; true`]);
  const { code, stdout, stderr, shownFaults } = await ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: plainPass });
  expect(shownFaults.join("")).toMatch(/instance 1 is killed and is down\n.*instance 1 starts again\n/s);
  const { verdict, faults } = JSON.parse(stdout);
  expect(verdict).toBe("holds");
  for (const fault of ["killProcess", "restartProcess"]) {
    expect(faults).toContainEqual(expect.objectContaining({ fault, result: "done" }));
  }
  expect(pids().filter(isAlive)).toEqual([]);
  expect(readdirSync(join(cwd, "out"))).toEqual([]);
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

test("a fault between the last call of a command and its end does not count", async () => {
  const isCompacted = `'${node}' '${builtProgram}' etcdctl get n --rev 1 2>&1 | grep compacted`;
  const options = [
    ...["--members", "1", "--seed", "1", "--faults", "compact", "--faults-s", "200", "--verbose"],
    ...["--ready", "test -e called", "--beside", `until ${isCompacted}; do :; done; touch compacted`],
  ];
  const script = `${once}; touch called; until [ -e compacted ]; do sleep 0.1; done`;
  const { code, stdout } = await start(options, ["sh", "-c", script]).ended;
  expect(stdout).toMatch(
    /, 0 faults → holds\n.*fault compact: it began after the program's last call.*^untested faults were requested.*^unknown /ms,
  );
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

test.each([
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
])("a command that %s is refused with the remedy", async (_name, options, command, code, text) => {
  expect(await start([...oneMember, ...options], command).ended).toMatchObject({
    code,
    stderr: expect.stringMatching(text),
  });
});

test("a command that can no longer be run after a seed has passed is no violation", async () => {
  const options = [...oneMember, "--seeds", "2", "--verbose", "--then", "mkdir first || no-such-program"];
  const { code, stdout, stderr } = await start(options, [node, "once.mjs"]).ended;
  expect(stdout).toMatch(/^run .*\n +faultline .* with --.*\ntried .* seed 1 .* → holds\n$/);
  expect(stderr).toContain("--then cannot be run");
  expect(code).toBe(2);
});

test("an uncaught error of Faultline ends the instances, and is no violation", async () => {
  const crash = "data:text/javascript,process.on('SIGUSR2',()=>{throw%20Error('crashed')})";
  const { child, ended, pids } = start([...oneMember, "--server", "--faults-s", "200"], [node, "server.mjs", "pids"], {
    NODE_OPTIONS: `--import=${crash}`,
  });
  await waitUntil(() => pids().length > 0, "the start of the instance");
  child.kill("SIGUSR2");
  expect(await ended).toMatchObject({
    code: 3,
    stdout: "",
    stderr: expect.stringMatching(/internal error\nError: crashed/),
  });
  expect(pids().filter(isAlive)).toEqual([]);
});
