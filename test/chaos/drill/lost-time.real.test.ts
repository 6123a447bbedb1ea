import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { excuseMissedLimits, mostLostMs, whyTooBusy } from "../../../chaos/drill/observe/busy-machine.ts";
import { type LostSample, LostTime } from "../../../chaos/drill/observe/lost-time.ts";
import {
  type CheckResult,
  lackingResult,
  resultOf,
  unknownResult,
  type Violation,
} from "../../../scenarios/check/verdict.ts";
import { at } from "../../../scenarios/plan/faults/timeline.ts";

const children: ChildProcess[] = [];
afterEach(async () => {
  for (const child of children.splice(0)) {
    const ended = once(child, "close");
    if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    await ended;
  }
});

/** One sample for each second, with a late timer. */
const samplesOf = (lostMs: readonly (number | undefined)[]): LostSample[] =>
  lostMs.map((lost, second) => ({
    atMs: 1_000 * (second + 1),
    lateMs: [50],
    ...(lost === undefined ? {} : { lostMs: lost }),
  }));

const violated = (name: string, rule: string, more: Partial<Violation> = {}) =>
  resultOf(name, [{ rule, text: "late", calls: [], watches: [], ...more }], 1, "");

const excuse = (checks: readonly CheckResult[], lostMs: readonly (number | undefined)[] = [undefined]) =>
  excuseMissedLimits(checks, {
    faults: [at(0).shutDown("n1", { withinMs: 6_000 })],
    progressBoundMs: 10_000,
    samples: samplesOf(lostMs),
    healedMs: 0,
  });

test("a process whose timers fire late reports a busy machine", async () => {
  const meter = new LostTime();
  for (const untilMs = performance.now() + 150; performance.now() < untilMs;);
  await pause(1);
  meter.close();
  expect(whyTooBusy(meter.samples)).toMatch(/^this machine was too busy: one percent .* more than \d+ ms late/);
  expect(whyTooBusy([{ atMs: 0, lateMs: [900, ...Array(200).fill(1)] }])).toBeUndefined();
});

test.each([
  [violated("progress", "no-progress"), "unknown"],
  [violated("leases", "lease-late"), "unknown"],
  [violated("leases", "lease-early"), "violated"],
  [violated("durable", "lost-write"), "violated"],
  [violated("final-reads", "final-reads", { isLate: true }), "unknown"],
  [violated("final-reads", "final-reads"), "violated"],
])("a busy machine explains a missed time limit, but no wrong answer: case %#", (check, verdict) => {
  expect(excuse([check]).checks).toMatchObject([{ verdict }]);
});

test("the worst period decides, however calm the others were", () => {
  const samples = samplesOf([0, 0, 0, 0, 900, 800, 0, 700, 0, 0, 0, 0]);
  expect([1_000, 3_000, 4_000].map((periodMs) => mostLostMs(samples, periodMs))).toEqual([900, 1_700, 2_400]);
  expect(mostLostMs([], 3_000)).toBe(0);
});

/** The checks that a machine with late timers excuses, if the run lost so much in each second after the healing. */
function excused(lostMs: readonly (number | undefined)[]): string[] {
  const rules = { leases: "lease-late", watch: "watch-behind", shutdowns: "shutdown-late", progress: "no-progress" };
  const { checks } = excuse(
    Object.entries(rules).map(([name, rule]) => violated(name, rule)),
    lostMs,
  );
  return checks.flatMap(({ name, verdict }) => (verdict === "unknown" ? name : []));
}

test("late timers excuse a limit of seconds only if more than half of it was lost", () => {
  expect(excused([100, 400, 100, 100])).toEqual(["leases"]);
  expect(excused([1_000, 600, 0, 0])).toEqual(["leases", "watch"]);
  expect(excused([1_000, 1_000, 1_000, 100])).toEqual(["leases", "watch", "shutdowns"]);
  expect(excused(Array(10).fill(600))).toEqual(["leases", "watch", "shutdowns", "progress"]);
});

test.each(["majority", "final-writes"])("late timers alone excuse no hang that %s finds", (name) => {
  const verdictWith = (lostMs: number) =>
    excuse([violated(name, "stuck", { isLate: true })], Array(10).fill(lostMs)).checks[0]?.verdict;
  expect([verdictWith(100), verdictWith(600)]).toEqual(["violated", "unknown"]);
});

test("late timers excuse every limit if the system does not report waits", () => {
  expect(excused([undefined])).toEqual(["leases", "watch", "shutdowns", "progress"]);
});

test("a busy machine is blamed only if it explains every undecided check, and after the cause", () => {
  const [late, skipped] = [violated("leases", "lease-late"), unknownResult("faults", 0, "all faults were skipped")];
  expect(excuse([late]).tooBusy).toContain("too busy");
  expect(excuse([late]).checks[0]?.detail).toMatch(/^late; this machine was too busy/);
  expect(excuse([skipped])).toEqual({ checks: [skipped] });
  expect(excuse([late, skipped]).tooBusy).toBeUndefined();
});

test("a check without evidence does not prevent the repeat of a busy run", () => {
  const skipped = lackingResult("faults", "the fault phase ended before its turn");
  expect(excuse([violated("leases", "lease-late"), skipped]).tooBusy).toContain("too busy");
  expect(excuse([skipped]).tooBusy).toBeUndefined();
});

test("a run that missed its situations on a busy machine says so", () => {
  const { checks, tooBusy } = excuse([unknownResult("situations", 0, "no leader was elected")]);
  expect(checks[0]?.detail).toBe(`no leader was elected; ${tooBusy}`);
  expect(tooBusy).toContain("too busy");
});

const probe = new LostTime();
probe.observe(() => []);
probe.close();

// Only Linux reports how long threads wait.
test.skipIf(probe.samples.at(-1)?.lostMs === undefined)(
  "descendants of a member that wait for a processor lose time",
  async () => {
    const loops = "(while :; do :; done) & ".repeat(2 * availableParallelism());
    const script = spawn("sh", ["-c", `${loops}wait`], { detached: true, stdio: "ignore" });
    children.push(script);
    const lostTime = new LostTime();
    lostTime.observe(() => [script.pid ?? 0]);
    onTestFinished(() => lostTime.close());
    // The late timers of this process do not count here.
    const waitedMs = ({ lostMs = 0, lateMs }: LostSample) => lateMs.reduce((left, ms) => left - ms, lostMs);
    await expect.poll(() => lostTime.samples.reduce((sum, sample) => sum + waitedMs(sample), 0)).toBeGreaterThan(300);
  },
);
