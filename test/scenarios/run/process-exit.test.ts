import { expect, test } from "vitest";
import { CallFaults } from "../../../scenarios/disk/call-faults.ts";
import { statusOfCommand } from "../../../scenarios/run/exit.ts";
import { type EndedProcess, type ExitReason, ProcessTimes, reasonOfExit } from "../../../scenarios/run/process-exit.ts";
import { virtualClock } from "./virtual-clock.ts";

const ended: EndedProcess = {
  startedAtMs: 1_000,
  endedAtMs: 10_000,
  status: statusOfCommand(2),
  pauses: [],
  failedAtMs: undefined,
  isDiskRepaired: false,
  log: ["panic: cannot commit"],
};
const nilPointer = ["panic: runtime error: invalid memory address or nil pointer dereference"];
const refusedJoin = ['{"level":"fatal","msg":"discovery failed","error":"error validating peerURLs"}'];

test.each<[string, Partial<EndedProcess>, ExitReason]>([
  ["with a broken disk that no call has met", {}, "crash"],
  ["with a disk error only in its log", { log: ["fatal: input/output error"] }, "crash"],
  ["soon after a failed call", { failedAtMs: 9_990 }, "disk"],
  ["some seconds after a failed call, before the repair", { failedAtMs: 6_000 }, "disk"],
  ["long after a failed call", { failedAtMs: 4_000 }, "lateExit"],
  ["in its start, on a full disk", { startedAtMs: 9_200, failedAtMs: 9_950, log: ["ENOSPC"] }, "disk"],
  ["after a failed call of its predecessor", { startedAtMs: 9_900, failedAtMs: 9_800 }, "crash"],
  ["just after a failed call and the repair", { failedAtMs: 9_900, isDiskRepaired: true }, "disk"],
  ["two seconds after a failed call and the repair", { failedAtMs: 8_000, isDiskRepaired: true }, "slowExit"],
  ["long after a failed call and the repair", { failedAtMs: 4_000, isDiskRepaired: true }, "lateExit"],
  [
    "after a failed call, while a thread stalls",
    { failedAtMs: 2_000, pauses: [{ fromMs: 2_010, untilMs: 20_000 }] },
    "disk",
  ],
  [
    "long after a failed call and two stalls at the same time",
    { failedAtMs: 2_000, pauses: Array(2).fill({ fromMs: 2_000, untilMs: 4_000 }) },
    "lateExit",
  ],
  ["after a failed call and a pause", { failedAtMs: 2_000, pauses: [{ fromMs: 2_010, untilMs: 9_990 }] }, "disk"],
  [
    "long after a pause and a failed call",
    { failedAtMs: 4_000, pauses: [{ fromMs: 1_000, untilMs: 3_900 }] },
    "lateExit",
  ],
  ["with a violated invariant after a failed call", { failedAtMs: 9_990, reportsBug: true }, "crash"],
  ["with a nil pointer after a failed call", { failedAtMs: 9_990, log: ["panic: runtime error: nil"] }, "crash"],
  ["after its removal", { isRemoved: true }, "removal"],
  ["with a nil pointer after its removal", { isRemoved: true, log: nilPointer }, "crash"],
  ["with an error after damage", { isDamaged: true }, "damage"],
  ["with a nil pointer after damage", { isDamaged: true, log: nilPointer }, "crash"],
  ["with a wrong address after damage", { isDamaged: true, status: statusOfCommand(139), log: [] }, "crash"],
  ["with a wrong address after a failed call", { failedAtMs: 9_990, status: statusOfCommand(139), log: [] }, "crash"],
  ["in order after SIGTERM", { wasAsked: true, status: statusOfCommand(143), log: [] }, "stopped"],
  [
    "with an error after SIGTERM",
    { wasAsked: true, status: statusOfCommand(1), log: ["http: Server closed"] },
    "errorAtStop",
  ],
  [
    "with SIGABRT after SIGTERM, as a shell reports it",
    { wasAsked: true, status: statusOfCommand(134), log: [] },
    "crash",
  ],
  ["with a panic after SIGTERM", { wasAsked: true }, "crash"],
  ["with a nil pointer after SIGTERM", { wasAsked: true, log: nilPointer }, "crash"],
  ["with a nil pointer just before a kill", { wasKilled: true, log: nilPointer }, "crash"],
  ["because a kill has ended its child", { wasKilled: true, status: statusOfCommand(137), log: [] }, "killed"],
  ["within the time that its file gives", { failedAtMs: 2_000, isDiskRepaired: true, stopMs: 8_000 }, "disk"],
  ["after the time that its file gives", { failedAtMs: 1_500, stopMs: 8_000 }, "slowExit"],
  ["as a child with a panic", { isChild: true }, "crash"],
  ["as a child with an error code", { isChild: true, log: ["cp: cannot stat 'a'"] }, "childEnd"],
  [
    "as a child with an abort after a failed call",
    { isChild: true, failedAtMs: 9_990, status: statusOfCommand(134), log: ["PANIC: could not fsync"] },
    "disk",
  ],
  ["as a child with a nil pointer after a failed call", { isChild: true, failedAtMs: 9_990, log: nilPointer }, "crash"],
  ["at a failpoint", { hasFailpoints: true, log: ["panic: failpoint panic: {}"] }, "failpoint"],
  ["beside a failpoint", { hasFailpoints: true }, "crash"],
  ["because it has joined too early", { hasJoined: true, log: refusedJoin }, "prematureJoin"],
  [
    "because it refuses its empty disk",
    { hasEmptyDisk: true, log: ["member 1f has already been bootstrapped"] },
    "removal",
  ],
  ["with that refusal of a complete disk", { log: ["member 1f has already been bootstrapped"] }, "crash"],
  ["because it cannot join again on its empty disk", { hasEmptyDisk: true, log: refusedJoin }, "removal"],
  ["with another error on its empty disk", { hasEmptyDisk: true, log: ["cannot open the backend"] }, "crash"],
  ["with a panic on its empty disk", { hasEmptyDisk: true }, "crash"],
  ["with a refused join as an initial member", { log: refusedJoin }, "crash"],
])("a process that ends %s", (_how, facts, reason) => {
  expect(reasonOfExit({ ...ended, ...facts })).toBe(reason);
});

test("a disk reports the calls that really fail, but not those of a killed process", () => {
  const { later, run } = virtualClock();
  const uses: string[] = [];
  const faults = new CallFaults(
    later,
    () => expect.fail(),
    (_member, what) => uses.push(what),
  );
  const call = (kind: "write" | "sync", error?: "ENOSPC" | "ENOENT") =>
    faults.pass({ member: "n1", call: kind, file: "log" }, { change: () => error, end: () => undefined });
  faults.attach("n1");
  faults.addRule("n1", { calls: ["sync"], file: "any", error: "EIO", once: true });
  call("write");
  call("write", "ENOENT");
  expect(uses.splice(0)).toEqual(["changedAtMs"]);
  call("sync");
  call("sync");
  call("write", "ENOSPC");
  expect(uses.splice(0)).toEqual(["failedAtMs", "failedAtMs"]);
  faults.addRule("n1", { calls: ["sync"], file: "any", delayMs: 100 });
  call("sync");
  faults.detach("n1", false);
  run();
  expect(uses).toEqual(["delayedAtMs"]);
});

/** A call fails at 0 ms. The process then makes syncs that a fault would delay for a minute, and exits. */
function reasonAfterSyncs(syncs: number, waitsMs: number, runsMs: number, end = "repair"): ExitReason {
  let nowMs = 0;
  const times = new ProcessTimes(() => nowMs);
  const ignore = (): undefined => undefined;
  const faults = new CallFaults(ignore, ignore, ignore, () => {
    const fromMs = nowMs;
    return () => times.waitedForDisk(fromMs);
  });
  faults.attach("n1");
  for (let left = syncs; left > 0; left--) {
    faults.addRule("n1", { calls: ["sync"], file: "any", delayMs: 60_000 });
    faults.pass({ member: "n1", call: "sync", file: "log" }, { change: ignore, end: ignore });
    nowMs += waitsMs;
    if (end === "repair") faults.repair("n1");
    else faults.detach("n1", true);
  }
  nowMs += runsMs;
  return reasonOfExit({ ...times.ended(), status: statusOfCommand(1), log: [], failedAtMs: 0 });
}

test("the wait for a few slow calls does not use up the time for an exit", () => {
  expect(reasonAfterSyncs(3, 6_000, 100)).toBe("disk");
});

test("a slow disk excuses no time after its repair", () => {
  expect(reasonAfterSyncs(1, 1_000, 10_000)).toBe("lateExit");
});

test("a slow disk does not excuse a process that goes on with its work", () => {
  expect(reasonAfterSyncs(100, 100, 0)).toBe("lateExit");
});

test("a slow call does not excuse an exit that has not waited for it", () => {
  expect(reasonAfterSyncs(1, 10_000, 0, "exit")).toBe("lateExit");
});

test("parallel slow calls count as one", () => {
  const diskDelays = [...Array(20).fill({ fromMs: 0, untilMs: 1_000 }), { fromMs: 1_000, untilMs: 9_000 }];
  expect(reasonOfExit({ ...ended, startedAtMs: 0, failedAtMs: 0, endedAtMs: 9_000, diskDelays })).toBe("disk");
});
