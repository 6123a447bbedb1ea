/*
 * Runs the same commands as a native guest and as a node of a drill. Both must report the same ends, logs and assertions.
 */

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { MemberProcesses } from "../../chaos/drill/members/member-processes.ts";
import type { Assertion } from "../../scenarios/run/assertions.ts";
import { CrashedProcesses } from "../../scenarios/run/checks/crashes.ts";
import { exceptions } from "../../scenarios/run/checks/exceptions.ts";
import { shutdowns } from "../../scenarios/run/checks/shutdowns.ts";
import type { NodeEvent } from "../../scenarios/run/events.ts";
import { statusText } from "../../scenarios/run/exit.ts";
import { matcherOf } from "../../scenarios/run/logs/log-files.ts";
import { NodeLogs } from "../../scenarios/run/logs/node-logs.ts";
import { type End, endOf } from "../../scenarios/run/process-ends.ts";
import { ProcessTimes } from "../../scenarios/run/process-exit.ts";
import { machineWithData, runAlone } from "../../sim/linux/alone.ts";
import { NativeGuest, type Start } from "../../sim/linux/guest.ts";
import { type GuestExit, sigterm } from "../../sim/machine/process.ts";
import { SimRandom } from "../../sim/machine/random.ts";
import { storeFile } from "../chaos/targets/store/store-files.ts";
import { builtProgram } from "../kit/build.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { waitUntil } from "../kit/wait-until.ts";
import { judgedBy } from "../scenarios/run/judged-events.ts";
import { whyNotNative } from "../sim/linux/native.ts";

interface Seen {
  /** That of the node comes last. */
  readonly ends: readonly End[];
  readonly lines: readonly string[];
  readonly assertions: readonly Assertion[];
}

/** Runs each script as a command in the node's directory. With `stops`, SIGTERM comes when each has logged "ready". */
type World = (scripts: readonly string[], stops?: boolean) => Promise<Seen>;

const logs = "log*/*.txt";
const readyIn = (lines: readonly string[]): number => lines.filter((line) => line === "ready").length;

const simulated: World = async (scripts, stops = false) => {
  const [ends, assertions]: [End[], Assertion[]] = [[], []];
  const circumstances = { ...new ProcessTimes(() => 0).ended(), failedAtMs: undefined, wasAsked: stops };
  const note = (exit: GuestExit) => ends.push(endOf(exit, { ...circumstances, log: exit.log ?? expect.unreachable() }));
  const launch = (start: Start): NativeGuest => {
    const guest = new NativeGuest({
      ...start,
      commands: scripts.map((script) => ({ words: ["sh", "-c", script] })),
      isLogFile: (path) => matcherOf(`/data/${logs}`).test(path),
      onAssertion: (assertion = expect.unreachable()) => assertions.push(assertion),
      onProcessExit: note,
      onExit: note,
    });
    if (stops) start.machine.timeline.later(100, () => guest.signal(sigterm));
    return guest;
  };
  return { lines: runAlone(machineWithData(), launch, 60_000).lines, ends, assertions };
};

const drilled: World = async (scripts, stops = false) => {
  const logFile = join(temporaryFolder(), "n1.log");
  const processes = new MemberProcesses(
    {
      output: { logs: [logs], hasGoSdk: () => false },
      mayLeaveGroup: true,
      async launcher({ dataDir }) {
        const commands = scripts.map((script) => ({ command: "sh", args: ["-c", `cd "$0"; ${script}`, dataDir] }));
        return { ...(commands[0] ?? expect.unreachable()), others: commands.slice(1), env: process.env, notes: [] };
      },
    },
    {
      planned: [{ name: "n1", config: {}, clockOffsetMs: 0, clockDriftPpm: 0 }],
      random: new SimRandom(1),
      logFileOf: () => logFile,
      signal: new AbortController().signal,
    },
  );
  onTestFinished(() => processes.close());
  const lines = (): string[] => readFileSync(logFile, "utf8").split("\n").slice(0, -1);
  await processes.prepare();
  await processes.startMember("n1");
  if (stops) {
    await waitUntil(() => readyIn(lines()) === scripts.length, "each command is ready");
    processes.signal("n1", "SIGTERM");
  }
  await processes.ended("n1");
  return {
    ends: processes.endsOf("n1").toReversed(),
    lines: lines(),
    assertions: processes.assertionEvents().flatMap(({ assertion }) => assertion ?? []),
  };
};

/** The status in the text of each violation. */
function crashesOf({ ends }: Seen): readonly (string | undefined)[] {
  const crashed = new CrashedProcesses({ outcomes: () => [], boundMs: 10_000 }, () => false);
  for (const end of ends) crashed.note({ node: "n1", end, atMs: 0 });
  return crashed.violations.map(({ text }) => /\((SIG\w+|exit code \d+)/.exec(text)?.[1]).sort();
}

function eventsOf({ ends, lines }: Seen): readonly NodeEvent[] {
  const events = ends.map((end): NodeEvent => ({ type: "ended", node: "n1", end, atMs: 0 }));
  const reader = new NodeLogs((event) => events.push(event));
  for (const line of lines) reader.read("n1", line);
  reader.close();
  return events;
}

const waits = "echo ready; while :; do sleep 0.05; done";
const atStop = (action: string): string => `trap '${action}' TERM; ${waits}`;
const waitFor = (file: string): string => `until [ -e ${file} ]; do sleep 0.02; done`;
const record = (message: string): string =>
  `'${JSON.stringify({ antithesis_assert: { display_type: "Always", message, hit: true, condition: false } })}'`;

const reason = whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

describe.for([
  ["sim", simulated, "sim --drills 0 --shrink-s 0 --search-runs 1 --jobs 1", 2],
  ["drill", drilled, "drill --probe", 3],
] as const)("%s", ([, run, command, codeOfRefusal]) => {
  test.for([
    ["an abort", ["kill -ABRT $$"], "SIGABRT"],
    ["an abort below a wrapper", ["sh -c 'kill -ABRT $$'; exit $?"], "SIGABRT"],
    ["a crash of the first command", ["kill -SEGV $$", waits], "SIGSEGV"],
    ["a crash of the second command", [waits, "kill -SEGV $$"], "SIGSEGV"],
    ["an error of the second command", [waits, "exit 3"], "exit code 3"],
  ] as const)("%s is one violation", async ([, scripts, status]) => {
    expect(crashesOf(await run(scripts))).toEqual([status]);
  });

  test.for([
    [[waits, atStop("exit 0")], []],
    [[waits, atStop("kill -SEGV $$")], ["SIGSEGV"]],
    [[atStop("kill -SEGV $$"), waits], ["SIGSEGV"]],
    [[atStop("exit 1"), atStop("sleep 0.1; kill -SEGV $$")], ["SIGSEGV"]],
    [
      [atStop("kill -ABRT $$"), atStop("kill -SEGV $$")],
      ["SIGABRT", "SIGSEGV"],
    ],
  ] as const)("after SIGTERM, the commands %j have the crashes %j", async ([scripts, statuses]) => {
    expect(crashesOf(await run(scripts, true))).toEqual(statuses);
  });

  test("a server below a wrapper gets SIGTERM, and the time to stop", async () => {
    expect((await run([`(${atStop("sleep 0.1; echo saved; exit 0")}); exit`], true)).lines).toContain("saved");
  });

  test("the lines of two commands stay apart, and an end has only those of its command", async () => {
    const { lines, ends } = await run([
      `printf "one "; : >a; ${waitFor("b")}; printf line; exit 1`,
      `${waitFor("a")}; echo other; : >b; sleep 1000`,
    ]);
    expect([lines.toSorted(), ends.at(-1)?.log]).toEqual([["one line", "other"], ["one line"]]);
  });

  test("the log has the files of logs and of sanitizers, and no others", async () => {
    const { ends } = await run([
      "mkdir logs; echo named >logs/a.txt; echo data >logs/a.db; UBSAN_OPTIONS=log_path=ub sh -c 'echo report >ub.$$'; exit 1",
    ]);
    expect(ends.at(-1)?.log.toSorted()).toEqual(["named", "report"]);
  });

  test.for([
    ["halt_on_error=1", "print_stacktrace=1:halt_on_error=1"],
    ["print_stacktrace=0", "print_stacktrace=0"],
  ])("UBSAN_OPTIONS=%s becomes %s", async ([own, merged]) => {
    expect((await run([`UBSAN_OPTIONS=${own} printenv UBSAN_OPTIONS`])).lines).toEqual([merged]);
  });

  test("a standard error that goes to a file is the log", async () => {
    expect((await run([`exec >own 2>&1; ${atStop("echo last; exit 0")}`], true)).lines).toContain("last");
  });

  test("no assertion is lost when processes truncate and reopen the SDK's file", async () => {
    const { assertions, lines } = await run([
      `exec 5>"$ANTITHESIS_SDK_LOCAL_OUTPUT"; echo ${record("a")} >&5
      (echo ${record("b")} >"$ANTITHESIS_SDK_LOCAL_OUTPUT"); echo ${record("c")} >&5
      printf %s ${record("d")} >>"$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"`,
    ]);
    expect([assertions.map(({ message }) => message), lines]).toEqual([["a", "b", "c", "d"], []]);
  });

  test.for([
    ["kill -SEGV $$", 1, "crashes even without faults"],
    ["echo unknown flag; exit 2", codeOfRefusal, "unknown flag"],
  ] as const)("a first start with `%s` gives the exit code %i", ([script, code, text]) => {
    const fields = `start: () => ["sh", "-c", "${script}"], connect() { throw new Error("refused"); },`;
    const cwd = temporaryFolder({ "s.ts": storeFile(fields) });
    const words = [builtProgram, ...command.split(" "), "--target", "./s.ts"];
    const printed = spawnSync(process.execPath, words, { cwd, encoding: "utf8" });
    expect([printed.status, printed.stdout + printed.stderr]).toEqual([code, expect.stringContaining(text)]);
  });
});

test.for([
  ["a child that crashes", "sh -c 'kill -SEGV $$'", ["SIGSEGV"]],
  ["a grandchild that crashes", "(sh -c 'kill -ABRT $$'; exit $?)", ["SIGABRT"]],
  ["an orphan that crashes", "(sh -c 'sleep 0.01; kill -BUS $$' &)", ["SIGBUS"]],
  ["a child that panics", "(echo 'panic: runtime error: index out of range' >&2; exit 2)", ["exit code 2"]],
  ["a tool with an error code", "ls missing; (exit 139)", []],
  ["a child that its parent kills", "sleep 9 & kill -KILL $!; sleep 9 & kill -ABRT $!", []],
  [
    "a child that raises its parent's signal again",
    `sh -c 'trap "trap - ABRT; kill -ABRT $$" ABRT; sleep 0.04' & sleep 0.02; kill -ABRT $!`,
    [],
  ],
  ["a child whose pipe is closed", "yes | head -1", []],
] as const)("the simulator judges %s", async ([, script, statuses]) => {
  expect(crashesOf(await simulated([`${script}; ${waits}`], true))).toEqual(statuses);
});

test("the end of a wrapper has the program, the sender and the stack of its server", async () => {
  const end = (await simulated(["bash -c 'kill -ABRT $$'; exit $?"])).ends.at(-1) ?? expect.unreachable();
  expect(end).toMatchObject({ program: "bash", isChild: false, status: { sender: "itself" } });
  expect([statusText(end.status), end.stack?.some(({ module }) => module === "bash")]).toEqual(["SIGABRT", true]);
});

test("a standard error that passes through a pipe is in the log once", async () => {
  expect((await simulated(["ls missing 2>&1 | tee copy"])).lines).toEqual([expect.stringContaining("missing")]);
});

test.for(["/dev/stdout", "/dev/null"])(
  "the head of a JVM's crash report is in the log once, with its output in %s",
  async (output) => {
    const head = "echo '#'; echo '# SIGSEGV'; echo '#'";
    const { lines } = await simulated([`{ ${head}; } >${output}; { ${head}; echo Events; } >hs_err_pid$$.log`]);
    expect(lines).toEqual(["#", "# SIGSEGV", "#"]);
  },
);

const python = (source: string): string => `/usr/bin/python3 -S -c '${source}'`;

test.for([
  ["a missing module", "import optional", 0],
  ["a refused connection", "raise ConnectionRefusedError()", 0],
  ["a runtime error", "None.x", 1],
  ["a broken assertion", "assert False", 1],
  ["an exception in a fork", 'import os; os.wait() if os.fork() else int("x")', 1],
  [
    "an exception after it has listened",
    'import _socket; s = _socket.socket(); s.bind(("127.0.0.1", 7000)); s.listen(); int("x")',
    1,
  ],
] as const)("the simulator judges a probe with %s", async ([, source, crashes]) => {
  const seen = await simulated([`${python(source)} 2>/dev/null || true`]);
  expect(seen.lines).toContain("Traceback (most recent call last):");
  expect(crashesOf(seen).filter((status) => status === "exit code 1")).toHaveLength(crashes);
});

const javaTool = (name: string): string =>
  `bash -c 'echo "$0"; echo "$1"; exit 1' 'Exception in thread "main" java.lang.${name}' '\tat Tool.main(Tool.java:3)'`;

test.for([
  ["an ordinary exception", simulated, javaTool("IllegalStateException"), "holds"],
  ["a missing module", drilled, `${process.execPath} -e 'require("optional")'`, "holds"],
  ["an error of its own", drilled, `${process.execPath} -e 'throw new Error("too old")'`, "holds"],
  ["a runtime error", drilled, `${process.execPath} -e 'null.x'`, "violated"],
] as const)("member-logs judges a probe with %s", async ([, run, script, verdict]) => {
  expect(judgedBy(exceptions, eventsOf(await run([`${script} || true`]))).checks).toMatchObject([{ verdict }]);
});

test.for([
  ["below a shell", `(${atStop("exit 139")}); exit $?`],
  ["in a pipeline", `(${atStop("exit 139")}) | cat`],
] as const)("a drill does not test the shutdown of a server %s", async ([, script]) => {
  expect(judgedBy(shutdowns, eventsOf(await drilled([script], true)))).toMatchObject({
    checks: [],
    untested: [{ name: "shutdowns", reason: expect.stringContaining("with exec") }],
  });
});

test("a drill tests the shutdown of a server that waits for its children", async () => {
  expect(judgedBy(shutdowns, eventsOf(await drilled([atStop("exit 0")], true))).checks).toMatchObject([
    { verdict: "holds" },
  ]);
});
