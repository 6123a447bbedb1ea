/*
 * The check `member-logs` on what hooks, handlers and parents log in their own words.
 */
import { expect, test } from "vitest";
import { exceptions } from "../../../../scenarios/run/checks/exceptions.ts";
import type { NodeEvent } from "../../../../scenarios/run/events.ts";
import { statusOfCommand } from "../../../../scenarios/run/exit.ts";
import { NodeLogs } from "../../../../scenarios/run/logs/node-logs.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { judgedBy } from "../../run/judged-events.ts";

/** It is in progress during each log, and so excuses a broken connection. */
const partition = {
  fault: { fault: "isolate", target: "n1" },
  result: { members: ["n1"], detail: "" },
  beganMs: 0,
  atMs: 0,
} as const;

function judged(log: string, processId?: number, events: NodeEvent[] = []) {
  const logs = new NodeLogs((event) => events.push(event));
  for (const line of log.split("\n")) logs.read("n1", line, {}, processId);
  logs.close();
  const { checks, untested } = judgedBy(exceptions, events, { outcomes: () => [partition] });
  return {
    causes: checks.flatMap((it) => it.violations).map((it) => it.identity),
    gaps: doubtsIn({ untested }).length,
  };
}

const clean = { causes: [], gaps: 0 };
const traceback = (error: string) => `Traceback (most recent call last):\n  File "kv.py", line 3, in run\n${error}`;
const python = (error: string) => `Exception in thread Thread-1:\n${traceback(error)}`;
const afterReset = (link: string) => `${python("ConnectionResetError")}\n\n${link}\n\n${traceback("ValueError: x")}`;
const java = (words: string, error: string) => `${words}\n${error}\n\tat org.kv.Log.run(Log.java:3)`;
const node = (error: string) => `uncaught exception\n${error}\n    at run (/kv.js:3:1)`;
const died = "ERROR [Sender:Factory$1@92] - Thread Thread[Sender,5,main] died";

test.for([
  "ERROR panicked at src/x.rs:1:2:\nno index",
  "panicked at 'no index', src/x.rs:1:2",
  "ERROR kv: panicked at src/x.rs:1:2:\\nno index",
  'ERROR kv: panicked at src/x.rs:1:2:\nno index panic.file="src/x.rs" panic.line=1',
  'ERROR kv: A panic occurred panic.payload="no index" panic.location="src/x.rs:1:2"',
  "ERROR kv: panic on Thread { id: ThreadId(6), .. } at src/x.rs:1:2: no index",
  JSON.stringify({ level: "ERROR", fields: { message: "panicked at src/x.rs:1:2:\nno index" } }),
])("the panic in %j counts", (log) => {
  expect(judged(log)).toEqual({ causes: ["panic: no index at x.rs:1:2"], gaps: 0 });
});

test("a panic that two hooks report has one cause", () => {
  const panic = "panicked at src/x.rs:1:2:\nno index";
  const { causes } = judged(`ERROR ${panic}\nthread 'a' ${panic}\nstack backtrace:\n   0: kv::run`);
  expect(causes).toEqual(["panic: no index at kv::run (x.rs:1:2)"]);
});

test("a cause keeps the digit in the name of a class", () => {
  expect(judged(python("S3Error: part 7")).causes).toEqual(["S3Error: part N at kv.run (kv.py:3)"]);
});

test.for(["S3Error", "WAL", "corrupt", "Bad_State"])("a thread can die of the class %s", (name) => {
  for (const log of [python(`${name}: lost`), java(died, `${name}: lost`), node(`${name}: lost`)]) {
    expect(judged(log).causes, log).toEqual([expect.stringContaining(": lost at ")]);
  }
});

test.for([
  afterReset("During handling of the above exception, another exception occurred:"),
  python("RuntimeError: segment 3 is unreachable"),
  python("RuntimeError: the graph is not connected"),
  java(died, "java.lang.IllegalStateException: connection closed twice"),
  java("ERROR Exception in thread Thread[Stage:20,5,main]", "org.kv.Corrupt"),
  java("ERROR Uncaught exception after a connection reset", "java.lang.IllegalStateException"),
  node("Error: prefetch failed"),
])("nothing excuses %j", (log) => {
  expect(judged(log).causes).toHaveLength(1);
});

test.for([
  afterReset("The above exception was the direct cause of the following exception:"),
  python("aiohttp.client_exceptions.ServerDisconnectedError: Server disconnected"),
  python("OSError: [Errno 101] Network is unreachable"),
  python("raft: elected\nBrokenPipeError"),
  java(died, "java.net.SocketException: Socket closed"),
  java("WARN Exception when following the leader", "java.io.IOException: Leaders epoch is less than accepted epoch"),
  java("WARN Send worker leaving thread", "java.lang.InterruptedException"),
  "LOG:  server process (PID 11) was terminated by signal 9: Killed",
  "LOG:  checkpointer process (PID 8) was terminated by signal 6: Aborted",
  "7:M 01 Jan 2026 00:00:00.000 # Background saving terminated by signal 10",
  '{"level":"info","msg":"received signal; shutting down","signal":"terminated"}',
  "INFO installed a handler for signal 11 (SIGSEGV)",
])("%j is no alarm", (log) => {
  expect(judged(log)).toEqual(clean);
});

test.for([
  "Segmentation fault (core dumped)",
  "run.sh: line 3:    28 Segmentation fault      ./kv",
  "[alert] 27#0: worker process 28 exited on signal 11",
  "LOG:  server process (PID 28) was terminated by signal 11: Segmentation fault",
  "[ERROR] Worker (pid:28) was sent SIGSEGV!",
  "[WARNING] Worker with pid 28 was terminated due to signal 11",
])("%j counts unless the world sees that end", (line) => {
  const end = { status: statusOfCommand(139), reason: "crash", wasAsked: false, log: [line] } as const;
  expect(judged(line).causes).toEqual(["SIGSEGV in a child process"]);
  expect(judged(line, 27)).toEqual(clean);
  expect(judged(line, undefined, [{ type: "ended", node: "n1", atMs: 0, end }])).toEqual(clean);
  expect(judged(`# Redis crashed by signal: 11\n${line}`).causes).toHaveLength(1);
});

test.for([python(""), died, "ERROR panicked at src/x.rs:1:2:", "[kv] free(): invalid pointer"])(
  "the unreadable report %j is a doubt",
  (log) => {
    expect(judged(log)).toEqual({ causes: [], gaps: 1 });
  },
);

test.for([
  [python("ValueError: invalid literal for int() with base 10: 'apple'"), 1],
  [java(died, 'java.lang.NumberFormatException: For input string: "apple"'), 1],
  [node('SyntaxError: "apple" is not valid JSON'), 1],
  [python("FileNotFoundError: [Errno 2] No such file or directory: 'apple'"), 2],
] as const)("%j and the same with another word have %i causes", ([log, count]) => {
  expect(judged(`${log}\n${log.replace("apple", "pear")}`).causes).toHaveLength(count);
});
