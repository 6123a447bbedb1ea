/*
 * The rarer system calls, what a restart keeps, and the invariants of the kernel.
 */

import { execFileSync } from "node:child_process";
import { chmodSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { at } from "../../../core/assert.ts";
import { imageOf } from "../../../scenarios/disk/tree-image.ts";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { callTable } from "../../../sim/linux/calls/table.ts";
import { NativeGuest, type Start } from "../../../sim/linux/guest.ts";
import type { Kernel } from "../../../sim/linux/kernel/kernel.ts";
import { processor } from "../../../sim/linux/processor/current.ts";
import { flagsFor } from "../../../sim/linux/processor/x86-64/features.ts";
import { callName, callNumber } from "../../../sim/linux/ptrace/call-numbers.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { compiledC, whyNotNative, whyNotOn } from "./native.ts";

const reason = whyNotNative();
const folder = mkdtempSync(join(tmpdir(), "faultline-calls-"));
const ordinaryUser = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
let probe = "";

beforeAll(() => {
  chmodSync(folder, 0o1777);
  if (reason === undefined) probe = compiledC("calls", folder);
});
beforeEach(({ skip }) => skip(reason !== undefined, reason));
afterAll(() => rmSync(folder, { recursive: true }));

const run = (words: readonly string[], machine = machineWithData(), seed = 0) =>
  runAlone(
    machine,
    (start) => new NativeGuest({ ...start, random: new SimRandom(seed), commands: [{ words }] }),
    60_000,
  );

test("each system call of Linux has an answer", () => {
  const numbers = [...Array(callNumber("mseal") + 1).keys()].filter((number) => !callName(number).includes(" "));
  expect(numbers).toHaveLength({ "x86-64": 374, arm64: 318 }[processor.names.text]);
  const unhandled = numbers.filter((number) => callTable()[number] === undefined);
  // The real kernel answers these.
  expect(unhandled.map(callName).sort()).toEqual(["mprotect", "munmap"]);
});

test.for([
  "watches",
  "semaphores",
  "handovers",
  "held_files",
  "messages",
  "memory",
  "inheritance",
  "timers",
  "options",
  "descriptors",
  "stores",
  "edges",
  "unnamed",
  "attributes",
  "titles",
  "terminals",
  "sessions",
  "system_files",
  "shared_page",
])("a guest gets the results of Linux for %s", (topic) => {
  const words = ["-c", 'mkdir $1 && cd $1 && exec "$0" $1', probe, topic];
  const real = execFileSync("sh", words, { cwd: folder, encoding: "utf8", ...ordinaryUser });
  expect(run([probe, topic])).toMatchObject({ exitCode: 0, obstacle: undefined, lines: real.trimEnd().split("\n") });
});

test.for([
  ...["sleep", "futex", "timer", "timerfd"].flatMap((way) => [
    { way, byMs: 3_600_000, lines: ["1"] },
    { way, byMs: -5_000, lines: ["15"] },
  ]),
  { way: "duration", byMs: 3_600_000, lines: ["10"] },
  { way: "cancel", byMs: -5_000, lines: ["read: ECANCELED", "1"] },
])("a jump of $byMs ms moves only deadlines on the wall clock: $way", ({ way, byMs, lines }) => {
  const machine = machineWithData();
  machine.timeline.later(1_000, () => machine.clock.jump(byMs));
  expect(run([probe, "deadline", way], machine).lines).toEqual(lines);
  expect(machine.clock.jumpWatchers.size).toBe(0);
});

test("a start after a kill finds the leftovers in memory, and a boot clears them", () => {
  const machine = machineWithData();
  const start = () => run([probe, "leftovers"], machine).lines;
  expect([...start(), ...start()]).toEqual(["1 1 1 1", "2 2 2 1"]);
  machine.clock.beginBoot(new SimRandom(1));
  expect(start()).toEqual(["1 1 1 1"]);
});

test("a guest sees only those features of its processor that other processors have too", () => {
  expect(flagsFor("model\t: 1\nflags\t\t: avx512f avx sse2 sha_ni\nbugs\t: avx2\n")).toBe("sse2 avx");
});

test("the machine has terminals, routes, names for ::1 and the features of its processor", () => {
  const paths = ["/dev/ptmx", "/proc/net/route", "/proc/self/smaps", "/sys/class/net/eth0/address"];
  const { lines } = run(["sh", "-c", `ls ${paths.join(" ")}; grep -lE '::1|cmov' /etc/hosts /proc/cpuinfo`]);
  expect(lines).toEqual([...paths, "/etc/hosts", ...(whyNotOn("x86-64") ? [] : ["/proc/cpuinfo"])]);
});

test("the log has an error only once that script(1) copies from its terminal", () => {
  const { exitCode, lines } = run(["script", "-qec", "cat x; tty; exit 3", "/dev/null"]);
  expect([exitCode, ...lines]).toEqual([3, "cat: x: No such file or directory", "/dev/pts/0\r"]);
});

test("a boot has a new id and a shorter uptime, and only a boot repeats the id of a process", () => {
  const machine = machineWithData();
  const start = (seed: number) =>
    run(["sh", "-c", "echo $$; cat /proc/sys/kernel/random/boot_id; cut -d. -f1 /proc/uptime"], machine, seed).lines;
  const boots = [1, 2, 3, 4, 5, 6].map((seed) => {
    machine.clock.beginBoot(new SimRandom(seed));
    const [[processId, id, uptime], again] = [start(seed), start(seed)];
    expect(Number(again[0])).toBeGreaterThan(Number(processId));
    expect(again[1]).toBe(id);
    return { processId, id, uptime: Number(uptime) };
  });
  expect(new Set(boots.map(({ id }) => id)).size).toBe(boots.length);
  expect(new Set(boots.map(({ processId }) => processId)).size).toBeLessThan(boots.length);
  expect(at(boots, 1).uptime).toBeLessThan(at(boots, 0).uptime);
});

test.for([
  { clock: 1, ns: 1_000, times: 2_000 },
  { clock: 1, ns: 10_000_000, times: 1 },
  { clock: 2, ns: 10_000_000, times: 1 },
])("$times calibrations for $ns ns on clock $clock end after few doublings", ({ clock, ns, times }) => {
  expect(Number(run([probe, "calibration", `${clock}`, `${ns}`, `${times}`]).lines[0])).toBeLessThanOrEqual(16);
});

test("on a full disk, only a store into a hole gets SIGBUS", () => {
  const [machine, commands] = [machineWithData(), [{ words: [probe, "full_disk"] }]];
  const lines: string[] = [];
  const onLine = (line: string): void => {
    if (lines.push(line) === 1) machine.disk.tree.freeBytes = 0;
  };
  runAlone(machine, (start) => new NativeGuest({ ...start, onLine, commands }), 60_000);
  expect(lines).toEqual(["fill", "map[0] = 1: 0", "map[4096 * 30] = 1: 0", "map[4096 * 31] = 1: 7"]);
});

test("a kill at a write of two pages leaves none or one", () => {
  const commands = [{ words: ["dd", "if=/dev/zero", "of=a", "bs=8k", "count=1"] }];
  const sizes = [1, 2, 3, 4, 5, 6].map((seed) => {
    const machine = machineWithData();
    const sizeOf = () => imageOf(machine.disk.tree).find(({ path }) => path === "/data/a")?.content?.size;
    const launch = (start: Start): NativeGuest => {
      const onEffect = (): unknown => sizeOf() === 0 && guest.kill(false);
      const guest = new NativeGuest({ ...start, random: new SimRandom(seed), commands, onEffect });
      return guest;
    };
    runAlone(machine, launch, 1_000);
    return sizeOf();
  });
  expect(new Set(sizes)).toEqual(new Set([0, 4_096]));
});

test("a guest lists only the failures that Linux may not have", () => {
  expect(run([probe, "refused"]).refusals.map((line) => line.split(": ")[1])).toEqual([
    "mq_open (ENOSYS)",
    "mkdirat /var/kv (EROFS), openat /etc/hosts (EACCES)",
    "/proc/slabinfo",
  ]);
});

test.for<[string, (kernel: Kernel) => unknown]>([
  ["each descriptor holds a reference", ({ current }) => current?.process.descriptors.slot(1).file.release()],
  ["no thread blocks SIGKILL or SIGSTOP", ({ threads }) => Object.assign(at(threads, 0), { mask: -1n })],
])("a broken invariant is an error without an exit, and leaves no process: %s", ([text, damage]) => {
  let realIds: readonly number[] = [];
  const launch = (start: Start): NativeGuest => {
    const commands = [{ words: ["sh", "-c", "sleep 999 & sleep 999"] }];
    const guest = new NativeGuest({ ...start, commands, onExit: () => expect.unreachable() });
    start.machine.timeline.later(1_000, () => {
      realIds = guest.kernel.threads.map(({ tracee }) => tracee.realId);
      damage(guest.kernel);
    });
    return guest;
  };
  expect(() => runAlone(machineWithData(), launch, 2_000)).toThrow(text);
  expect(realIds.length).toBeGreaterThan(1);
  expect(realIds.filter((id) => existsSync(`/proc/${id}`))).toEqual([]);
});

test.for(["poll", "ppoll"])("only a %s with a timeout is evidence of a silent peer", (call) => {
  const expired: unknown[] = [];
  for (const ms of ["0", "30"]) {
    const commands = [{ words: [probe, "silence", call, ms] }];
    const launch = (start: Start) =>
      new NativeGuest({ ...start, commands, onExit: ({ calls }) => void expired.push(calls?.own.wait?.hasExpired) });
    runAlone(machineWithData(), launch, 1_000);
  }
  expect(expired).toEqual([undefined, true]);
});
