/*
 * `faultline run` with programs that behave like services: situations, helpers, restarts, TLS and users.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { node, once, oneSeed, plainPass, start } from "./kit.ts";

const etcdctl = `'${node}' '${builtProgram}' etcdctl`;
const jsonLines = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
const aimed = [
  ...["--server", "--members", "1", "--faults", "partitions", "--faults-s", "1", "--recover-s", "1", "--seeds", "1"],
  ...["--jobs", "1"],
  // A calm run of one second could end before the key is written.
  ...["--ready", "grep -q registered {dir}/instance-1.out"],
];

test("with --checks, a service that never registers again fails in the situation that lets its lease expire", async () => {
  const { code, stdout } = await start([...aimed, "--checks", "all", "--verbose"], [node, "register.mjs"]).ended;
  expect(stdout).toMatch(
    / baseline run [^\n]* → holds\n[^\n]* situation holder-cut-off [^\n]* → violated\n.*\ntried +situations: holder-cut-off\nviolated 2 runs, 1 failed: [^\n]*\n$/s,
  );
  expect(stdout).toMatch(
    /^failure +leased-key-lost: instance 1 lost "svc\/1".*with 1 fault:.*FAULTLINE_SEED=holder-cut-off /ms,
  );
  const [, page = ""] = /^report +(.*)/m.exec(stdout) ?? [];
  expect(readFileSync(page, "utf8")).toMatch(/<title>.* · situation holder-cut-off · /);
  expect(code).toBe(1);
});

test("without --checks, that situation follows the seeds, and fails the command too", async () => {
  const { code, stdout, stderr } = await start([...aimed, "--json"], [node, "register.mjs"]).ended;
  expect(jsonLines(stdout)).toMatchObject([
    { seed: 1, verdict: "holds" },
    { situation: "holder-cut-off", verdict: "violated" },
  ]);
  expect(stderr).toMatch(/^failure +leased-key-lost: instance 1 /m);
  expect(code).toBe(1);
});

test("with --checks, a server that ends with exit code 0 after a fault has failed", async () => {
  // The lost key would fail the run first if the server needed longer than --recover-s for its exit.
  const options = [...aimed, "--checks", "all", "--recover-s", "200"];
  const { code, stdout } = await start(options, [node, "register.mjs", "ends"], { FAULTLINE_SEED: "holder-cut-off" })
    .ended;
  expect(stdout).toMatch(/^failure +instance 1 ended with exit code 0; .* give --restart/m);
  expect(code).toBe(1);
});

test("a calm run that has missed the leased key of the seeds is repeated", async () => {
  const options = [...aimed, "--checks", "all", "--ignore", "holder-cut-off", "--verbose"];
  const script = `if mkdir first; then ${once}; echo registered; sleep 600; else '${node}' register.mjs; fi`;
  const { stdout, stderr } = await start(options, ["sh", "-c", script]).ended;
  expect(stderr).toMatch(/^note +the seeds had leased keys, but the baseline run had none/m);
  expect(stdout).toMatch(/ baseline run .* seed 1 .* baseline run .*^untested situation holder-cut-off: ignored$/ms);
});

test("the set-up comes first, the faults wait for the restarted instances, and each has a port of its own", async () => {
  // A request makes the instance write, so the fault comes before its last call.
  const callsFirst = `'${node}' -e 'fetch("http://127.0.0.1:" + process.env.FAULTLINE_HTTP_PORTS.split(",")[0])'`;
  const options = [
    // The first fault of this seed is due after 13 ms, before the run first checks whether --faults-s has passed.
    ...["--members", "1", "--seed", "6", "--faults", "compact", "--faults-s", "1", "--instances", "2"],
    ...["--server", "--restart", "--free-ports", "http", "--report-all", "--json"],
    ...["--setup", "touch {dir}/set-up", "--beside", "touch {dir}/beside; sleep 600", "--during", "echo checked"],
    ...["--ready", `'${node}' -e 'fetch("http://127.0.0.1:{http-port}")' && echo ready`],
    ...["--then", `test -e {dir}/beside && echo $FAULTLINE_HTTP_PORTS | grep , && ${callsFirst}`],
  ];
  const { code, stdout, stderr } = await start(options, [node, "fails-once.mjs", "{http-port}"]).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: plainPass });
  const [{ run }] = jsonLines(stdout);
  const events = jsonLines(readFileSync(join(run, "history.jsonl"), "utf8"));
  const beforeFaults = events.slice(
    0,
    events.findIndex(({ type }) => type === "fault"),
  );
  expect(beforeFaults.filter(({ text }) => text === "exit code 9" || text === "ready")).toHaveLength(4);
  expect(events).toContainEqual(expect.objectContaining({ caller: "during", text: "checked" }));
  expect(existsSync(join(run, "report.html"))).toBe(true);
});

test.each([
  [
    "--during fails",
    ["--server", "--faults-s", "200", "--during", "false"],
    `${once}; sleep 600`,
    1,
    /--during ended with exit code 1/,
  ],
  [
    "--beside fails",
    ["--server", "--faults-s", "200", "--beside", "false"],
    `${once}; sleep 600`,
    1,
    /--beside ended with exit code 1/,
  ],
  ["--setup fails", ["--setup", "echo no table; false"], once, 2, /--setup ended with exit code 1\n +\| no table/],
])("a run ends when %s", async (_name, options, script, code, text) => {
  const ended = await start([...oneSeed, ...options], ["sh", "-c", script]).ended;
  expect(ended).toMatchObject({ code, [code === 1 ? "stdout" : "stderr"]: expect.stringMatching(text) });
});

test("a start that fails after a seed has passed is a failure with a report, and no wrong command line", async () => {
  const options = ["--members", "1", "--faults", "none", "--seeds", "2"];
  const { code, stdout } = await start(options, ["sh", "-c", `mkdir lock && ${once}`]).ended;
  expect(stdout).toMatch(/before its first call.*^ +Seed 2 .*^report /ms);
  expect(code).toBe(1);
});

test("a client with TLS and a user works, one without the user is refused, and Faultline still compacts", async () => {
  const options = ["--members", "1", "--seed", "1", "--faults", "compact", "--tls", "--user", "app:secret"];
  const isCompacted = `${etcdctl} put a 1 && ${etcdctl} get a --rev 1 2>&1 | grep compacted`;
  const script = `echo {endpoint} | grep ^https: && ! ETCDCTL_USER= ${etcdctl} get a && until ${isCompacted}; do :; done`;
  const { ended } = start([...options, "--faults-s", "200"], ["sh", "-c", script]);
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
});

test("other HTTP paths reach the member, and the member list of API v2 names the proxy", async () => {
  const { ended } = start([...oneSeed, "--member-flag=--enable-v2"], [node, "other-paths.mjs", "{endpoint}"]);
  expect(await ended).toMatchObject({ code: 0, stderr: expect.stringMatching(/^note .* lacks the writes of API v2/) });
});

test("a client that is cut off gets no answer to its pings", async () => {
  const options = [...aimed, "--checks", "all", "--ignore", "leased-key-lost", "--verbose"];
  const { ended, cwd } = start(options, [node, "pings.mjs"], { FAULTLINE_SEED: "holder-cut-off" });
  expect(await ended).toMatchObject({
    stderr: "",
    stdout: expect.stringMatching(/^tried .* situation holder-cut-off.* → holds$/m),
  });
  expect(existsSync(join(cwd, "silent"))).toBe(true);
});

test("shrinking does not take the failure of --then for that of an instance", async () => {
  const options = ["--members", "1", "--seed", "1", "--faults", "lostReply", "--server", "--then", "false"];
  const { stdout } = await start([...options, "--faults-s", "5"], [node, "gives-up.mjs"]).ended;
  expect(stdout).toMatch(/\n\nfailure +instance 1 ended with exit code 5.*1 fault/s);
});

test("--jobs runs seeds at the same time, and leaves no logs", async () => {
  const options = ["--members", "1", "--faults", "none", "--seeds", "8..9", "--jobs", "2", "--json"];
  const script = `${once}; touch began-$$; until [ "$(ls began-* | wc -l)" = 2 ]; do sleep 0.1; done`;
  const { ended, cwd } = start(options, ["sh", "-c", script]);
  expect(
    jsonLines((await ended).stdout)
      .map(({ seed }) => seed)
      .sort(),
  ).toEqual([8, 9]);
  expect(readdirSync(join(cwd, "out"))).toEqual([]);
});
