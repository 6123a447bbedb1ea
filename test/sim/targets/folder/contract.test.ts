/*
 * Crosses what has happened to a command with the words in which it fails.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Fault, repairOf } from "../../../../scenarios/plan/faults/faults.ts";
import type { MadeFault } from "../../../../scenarios/run/excuses/evidence.ts";
import { statusOfCommand } from "../../../../scenarios/run/exit.ts";
import type { TestFolder } from "../../../../scenarios/targets/folder/folder.ts";
import { Requests } from "../../../../scenarios/targets/folder/requests/requests.ts";
import { CommandCheck } from "../../../../scenarios/targets/folder/run/command-check.ts";
import type { Conduct } from "../../../../scenarios/targets/folder/run/port.ts";
import { verdictOfRun } from "../../../../scenarios/verdict/run-verdict.ts";
import { doubtsIn } from "../../../../scenarios/verdict/untested.ts";
import { recordedLog } from "../../../scenarios/history/logs/recorded.ts";

/** A number is a time in seconds. ">" begins a send, and "<" a read. Each "dial" closes the previous connection. */
type Event = number | "dial" | "reset" | "end" | `>${string}` | `<${string}`;

/** The fault begins at 0 s, and the command fails after its last event. */
interface Situation extends Pick<Conduct, "diskError"> {
  readonly events: readonly Event[];
  readonly faultS?: number;
  readonly isAlone?: true;
  readonly isDrill?: true;
  readonly name?: string;
}

function recordOf(events: readonly Event[]) {
  const requests = new Requests();
  let atMs = 0;
  let connection: ReturnType<Requests["follow"]> | undefined;
  for (const event of events) {
    if (typeof event === "number") atMs = 1_000 * event;
    else if (event === "dial") {
      connection?.closed(false);
      connection = requests.follow("db", () => atMs);
    } else if (event === "reset" || event === "end") connection?.ended(event === "reset");
    else connection?.[event.startsWith(">") ? "sent" : "received"](event.slice(1));
  }
  connection?.closed(false);
  return { requests, atMs };
}

function verdictOf(situation: Situation, output: string, { code = 1 } = {}): string {
  const { events, faultS = 1, isAlone, isDrill, diskError, name = "singleton_driver_a" } = situation;
  const folder: TestFolder = {
    ...{ target: "", path: "", hash: "", variables: {}, except: [], commandMs: 1, startMs: 1, commands: [name] },
    services: isAlone ? [] : [{ name: "db", line: "db" }],
  };
  const fault: Fault = isAlone ? { fault: "fillDisk", target: "test" } : { fault: "pause", target: "db" };
  const { requests, atMs } = recordOf(events);
  const faults = [fault, repairOf(fault) ?? expect.unreachable()]
    .map((made, position): MadeFault => {
      const ms = position * faultS * 1_000;
      return { fault: made, result: { members: [fault.target] }, beganMs: ms, atMs: ms };
    })
    .filter((it) => it.atMs <= atMs);
  const check = new CommandCheck(folder, { faults: [], commands: { starts: [], pointFaults: [] } });
  if (name === "eventually_a") check.phase = "recovery";
  check.noteFault(fault);
  check.noteEvidence();
  const ending = { type: "failed", status: statusOfCommand(code), isReported: false } as const;
  const conduct = isDrill ? undefined : { requests, hasOnlyRead: true, ...(diskError && { diskError }) };
  check.noteEnd(
    { name, ending, lines: output.split("\n"), startedMs: 0, atMs, conduct },
    { faults, recoveryMs: 15_000 },
  );
  const result = verdictOfRun({ checks: [check.result(undefined)], history: [], untested: check.untested });
  return `${result.verdict}${doubtsIn(result).length > 0 ? " with a doubt" : ""}`;
}

const traceback = (error: string) =>
  `Traceback (most recent call last):\n  File "kv.py", line 3, in <module>\n${error}`;
const phrases = [
  ...[
    "",
    "the order has failed",
    "found 2",
    "2 orders instead of 1",
    "(last error: connection reset)",
    "unexpected EOF",
  ],
  ...["timed out", "status 503", "No space left on device", "not the leader", "the session has expired", "I/O error"],
  "curl: (35) OpenSSL SSL_connect: SSL_ERROR_SYSCALL in connection to web:4433",
];
const mixes = await fc.sample(fc.shuffledSubarray(phrases, { minLength: 2, maxLength: 3 }), { seed: 1, numRuns: 40 });
const messages = [
  ...phrases,
  ...["ConnectionResetError: Connection reset by peer", "TimeoutError: timed out"].map(traceback),
  ...mixes.map((it) => it.join(" ")),
];
const verdictsOf = (situation: Situation, options?: Parameters<typeof verdictOf>[2]): string[] =>
  [...new Set(messages.map((message) => verdictOf(situation, message, options)))].sort();

const post = ["dial", ">POST /orders HTTP/1.1\r\n\r\n"] as const;
const http = (status: number, body = "ok") => `<HTTP/1.1 ${status} X\r\nContent-Length: 2\r\n\r\n${body}` as const;
const tls = ["dial", ">\x16\x03hello", "<\x16\x03hello", ">\x17\x03an order"] as const;
const frame = (type: number, flags: number, body = "") =>
  `\0\0${String.fromCharCode(body.length, type, flags)}\0\0\0\x01${body}`;
const grpc = [
  "dial",
  ">PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
  `>${frame(1, 4)}${frame(0, 1, "order")}`,
  `<${frame(4, 0)}`,
] as const;
const grpcAnswer = `<${frame(1, 4)}${frame(0, 0, "2")}${frame(1, 5)}` as const;
const lost = ["dial", ">add", "reset", 2] as const;
const polls = (...timesS: number[]) => timesS.flatMap((timeS): Event[] => [timeS, "dial", ">get", "<pending"]);

const retriedInTls: Situation = {
  events: [...tls, "reset", 2, ...tls.slice(0, 3), 2.1, tls[3], "<\x17\x032", ">\x15\x03", "reset"],
};

const interrupted: Record<string, Situation> = {
  "its connection is refused": { events: ["dial", "reset"] },
  "it reports a lost reply minutes later": { events: [...post, "reset", 200] },
  "it gets no answer": { events: [...post, 3], faultS: 10 },
  "a proxy closes without an answer": { events: [...post, "end"] },
  "an answer lacks its body": { events: [...post, http(200, ""), "end"] },
  "the body of an answer never comes": { events: [...post, http(200, ""), 3], faultS: 10 },
  "it gets a 503 in the recovery": { events: [8, ...post, http(503)] },
  "its retry gets a 500": { events: [...post, "reset", 2, ...post, "<HTTP/1.1 100 X\r\n\r\n", http(500)] },
  "a connection of its pool has died long ago": { events: [...post, http(200), 200, post[1], "reset"] },
  "Redis is loading": { events: ["dial", ">get", "<-LOADING wait\r\n", ">*1\r\n$4\r\nQUIT\r\n", "<+OK\r\n"] },
  "PostgreSQL shuts down": { events: ["dial", ">hello", "<E\0\0\0\x20SFATAL\0VFATAL\0C57P03\0", "end"] },
  "gRPC sends only its settings": { events: [...grpc, 3], faultS: 10 },
  "TLS breaks": { events: [...tls, "reset"] },
};

const wrong: Record<string, Situation> = {
  "a retry has succeeded": { events: [...lost, "dial", ">add", "<2"] },
  "a retry has overtaken its request": { events: [...post, 3, ...post, http(200)], faultS: 10 },
  "a retry after a 503 has succeeded": { events: [...post, http(503), 2, ...post, http(200), "reset"] },
  "it says goodbye after a retry": { events: [...lost, "dial", ">add", "<2", ">X\0\0\0\x04", "reset", 4] },
  "it says goodbye in an unknown protocol": { events: [...lost, "dial", ">add", "<2", ">bye", "end"] },
  "gRPC retries on the same connection": { events: [...grpc, 4, grpc[2], 10, grpcAnswer], faultS: 10 },
  "gRPC pings after a retry": { events: [...grpc, "reset", 2, ...grpc, grpcAnswer, `>${frame(6, 0)}`, 4] },
  "it polls for minutes after the fault": { events: polls(30, 60, 120) },
  "it gets a 500 minutes after the fault": { events: [120, ...post, http(500)] },
  "a service stays silent for minutes": { events: [20, ...post, 200] },
};

/** A correct and a broken subject can both cause these. Each has words that a correct one would use. */
const open: Record<string, readonly [Situation, string]> = {
  "it polls during a long outage": [{ events: polls(20, 40, 60), faultS: 75 }, "the job is not done"],
  "it polls in vain just after a retry": [{ events: ["dial", "reset", ...polls(2, 3)] }, "timed out"],
  "TLS hides an answer during a fault": [{ events: [...tls, "<\x17\x03no"] }, ""],
  "TLS hides the answer to a retry": [retriedInTls, "ERROR 502: Bad Gateway"],
  "only session tickets precede the fault": [{ events: [-1, ...tls, "<\x17\x03ticket", 4], faultS: 10 }, ""],
  "gRPC answers with an error": [{ events: [...grpc, `<${frame(1, 5)}`] }, "the order has failed"],
  "a clean-up follows its failed request": [{ events: [...lost, "dial", ">unlock", "<ok"] }, "connection reset"],
  "a service answers during a fault": [{ events: ["dial", ">add", "<error"] }, "db: connection refused"],
  "a service may still be starting": [{ events: [2, ...post, 30] }, "timed out"],
  "it reads its data after a disk error": [{ events: [], isAlone: true, diskError: "earlier" }, "the cache differs"],
  "its daemon meets a disk error": [{ events: [], isAlone: true }, ""],
  "it runs in a drill": [{ events: [], isDrill: true }, "connection refused"],
};

describe("a driver fails", () => {
  test.each(Object.entries(interrupted))("and holds with any words if %s", (_, situation) => {
    expect(verdictsOf(situation)).toEqual(["holds"]);
  });

  test.each(Object.entries(wrong))("and is violated with any words if %s", (_, situation) => {
    expect(verdictsOf(situation)).toEqual(["violated"]);
  });

  test.each(Object.entries(open))("and holds only by its declaration if %s", (_, [situation, words]) => {
    expect(verdictsOf(situation)).toEqual(["unknown with a doubt", "violated"]);
    expect(verdictOf(situation, words)).toBe("unknown with a doubt");
    expect([verdictOf(situation, "gave up"), ...verdictsOf(situation, { code: 75 })]).toEqual(["holds", "holds"]);
  });

  test.each([
    ...["c-assert", "cpp-assert", "node-assert", "rust-thread", "java-main"].map((name) =>
      recordedLog(name).join("\n"),
    ),
    ...["AssertionError: the connection reset", "KeyError: 'connection reset'"].map(traceback),
    "FAILED test_kv.py::test_cache - assert 'new' == 'old'",
  ])("and no interruption excuses the assertion or runtime error %#", (output) => {
    expect(new Set(Object.values(interrupted).map((it) => verdictOf(it, output)))).toEqual(new Set(["violated"]));
  });

  test("and may not give up long after the recovery", () => {
    const at = (timeS: number, code: number) => verdictOf({ events: polls(timeS) }, "gave up", { code });
    expect([at(30, 1), at(30, 75), at(90, 75)]).toEqual(["violated", "unknown with a doubt", "violated"]);
  });

  test("and an old error does not excuse wrong data after a retry inside TLS", () => {
    expect(verdictOf(retriedInTls, "found 2 (last error: connection reset)")).toBe("violated");
  });

  test("and its own disk error excuses any words but a report of wrong data, even minutes later", () => {
    const verdictWith = (words: string) => verdictOf({ events: [200], isAlone: true, diskError: "last" }, words);
    const honest = ["", "the order has failed", "the order is lost: No space left on device"];
    expect(honest.map(verdictWith)).toEqual(["holds", "holds", "holds"]);
    expect(["the value is lost", "assertion failed"].map(verdictWith)).toEqual(["unknown with a doubt", "violated"]);
  });

  test("and holds after a read that follows its disk error only if it names that error or gives up", () => {
    const situation: Situation = { events: [], isAlone: true, diskError: "reread" };
    const open = ["", "expected balance 7, got 0", "the payment is lost"].map((it) => verdictOf(situation, it));
    expect(open).toEqual(Array(3).fill("unknown with a doubt"));
    expect([verdictOf(situation, "disk I/O error"), ...verdictsOf(situation, { code: 75 })]).toEqual([
      "holds",
      "holds",
    ]);
  });

  test("and a clean-up does not hide its assertion", () => {
    expect(verdictOf({ events: lost }, "assertion failed: 2 orders\ncleaning up")).toBe("unknown with a doubt");
  });

  test("and a timeout is lost work if the service has recovered", () => {
    expect(verdictOf({ events: polls(5, 10) }, "timed out")).toBe("violated");
    expect(verdictOf({ events: [...polls(2), ">wait", 30] }, "timed out")).toBe("violated");
  });

  test("and its last request does not excuse an earlier test", () => {
    const after = (error: string) =>
      verdictOf({ events: lost }, `FAILED t.py::test_a - ${error}\nFAILED t.py::test_b - no`);
    expect(["found 2", "ConnectionError"].map(after)).toEqual(["violated", "unknown with a doubt"]);
  });
});

test("a disk error does not excuse a reader that meets a torn file", () => {
  expect(verdictOf({ events: [], isAlone: true, name: "anytime_a" }, "reader: unexpected EOF")).toBe("violated");
});

test("a check that fails after a disk error leaves no doubt, because it is repeated", () => {
  const after = (output: string) => verdictOf({ events: [], isAlone: true, name: "eventually_a" }, output);
  const outputs = ["it is corrupt", ...["AssertionError: it does not open", "KeyError: 1"].map(traceback)];
  expect(outputs.map(after)).toEqual(["holds", "holds", "violated"]);
});
