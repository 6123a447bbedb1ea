/*
 * A run with remembered programs equals a run with real processes. scripted.c explains the letters of the scripts.
 */
import { copyFileSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { proportionalMbOf } from "../../../scenarios/run/budget/process-memory.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { supervisor } from "../../../sim/linux/ptrace/supervisor.ts";
import type { Launcher } from "../../../sim/linux/ptrace/tracee.ts";
import { RememberedPrograms } from "../../../sim/linux/remembered/programs.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { RememberedRuns, rememberingOn } from "../../../sim/targets/remembered-runs.ts";
import { runOnGuests } from "../../../sim/targets/scope.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { folderWith } from "../targets/folder/scripts.ts";
import { writtenPlanOf } from "../targets/folder/single-runs.ts";
import { builds } from "./builds.ts";
import { copiesOf, readProc } from "./frozen-copies.ts";
import { whyNotOn } from "./native.ts";

const build = builds();
const scripted = (): string => build("scripted", "-O1", "-Wl,--no-as-needed", "-lm");

function setUp(bounds?: { treeMb: number; copiesMb: number }) {
  const [programs, folder] = [new RememberedPrograms(bounds), temporaryFolder({ mapped: "1" })];
  onTestFinished(() => programs.clear());
  const commands = [{ words: [scripted(), join(folder, "script"), join(folder, "mapped")] }];
  const runOf =
    (script: string, { seed = 1, startNs = 0 } = {}) =>
    (launch?: Launcher) => {
      writeFileSync(join(folder, "script"), script);
      const [machine, random] = [machineWithData(), new SimRandom(seed)];
      machine.timeline.nowNs = startNs;
      const { exitCode, lines } = runAlone(
        machine,
        (start) => new NativeGuest({ ...start, commands, random, launch }),
        9_000,
      );
      return { exitCode, lines, digest: machine.timeline.digest };
    };
  const compare = async (...how: Parameters<typeof runOf>) => {
    const { value, recalled } = await programs.serve("remembered", runOf(...how));
    expect(value).toEqual({ ...runOf(...how)(), exitCode: 0 });
    return { recalled, lastLine: value.lines.at(-1) };
  };
  return { programs, folder, runOf, compare };
}

test.for([
  ["threads with registers of their own", "utqw?qu"],
  ["advice about forks", "aw?f1w?f2"],
  ["a child that gets the new input", "awf?f?"],
  ["a child that borrows the memory", "wv?w?v1"],
  ["shared memory", "wsf?w?f1"],
  ["a mapped file of the simulated disk", "wdf?w?f1"],
  ["handlers of signals and bad addresses", "gew?ge"],
  ["a loop without calls", "wl?"],
])("a program continues from a frozen copy with %s", async ([, script = ""]) => {
  const { compare, programs } = setUp();
  const recalled: boolean[] = [];
  for (const [first = "", second = ""] of ["11", "21", "31", "32", "33", "12", "11"])
    recalled.push((await compare(script.replace("?", first).replace("?", second))).recalled > 0);
  expect(recalled).toEqual([false, true, true, true, true, true, true]);
  expect(copiesOf(process.pid)).not.toEqual([]);
  programs.clear();
  expect(copiesOf(process.pid)).toEqual([]);
});

test("the clock, the random bytes of the start and each mapped file are inputs", async () => {
  const { compare, folder } = setUp();
  const runs = [
    await compare("wmcr"),
    await compare("wmcr", { startNs: 7_000 }),
    await compare("wr"),
    await compare("wr", { seed: 2 }),
  ];
  writeFileSync(join(folder, "mapped"), "2");
  runs.push(await compare("wmcr"));
  writeFileSync(join(folder, "new"), "3");
  renameSync(join(folder, "new"), join(folder, "mapped"));
  runs.push(await compare("wmcr"));
  expect(new Set(runs.map(({ lastLine }) => lastLine)).size).toBe(runs.length);
});

test("the number of the core in an unused register is no difference", async ({ skip }) => {
  skip(whyNotOn("x86-64") !== undefined, whyNotOn("x86-64"));
  const cores =
    /^Cpus_allowed_list:\s*(\d+)\D(\d+)/m.exec(readFileSync("/proc/thread-self/status", "utf8")) ??
    skip("it needs two cores");
  const { programs, runOf, compare } = setUp();
  onTestFinished(supervisor().pin());
  supervisor().moveToCore(0, Number(cores[1]));
  await compare("i1");
  supervisor().moveToCore(0, Number(cores[2]));
  expect((await compare("i2")).recalled).toBeGreaterThan(0);
  expect((await programs.serve("recorded", runOf("i1"))).value).toEqual(runOf("i1")());
});

test("a baseline takes no answer from the tree", async () => {
  const { programs, runOf, compare } = setUp();
  await compare("1");
  expect(await programs.serve("recorded", runOf("1"))).toMatchObject({ recalled: 0 });
});

test("the copies stay within their bound on memory", async () => {
  const { compare } = setUp({ treeMb: 1, copiesMb: 40 });
  const sizesMb: number[] = [];
  for (const count of [6, 1, 2, 3, 4, 5]) {
    await compare("bww".repeat(count));
    sizesMb.push(copiesOf(process.pid).reduce((sum, id) => sum + proportionalMbOf(id, readProc), 0));
  }
  expect(Math.max(...sizesMb)).toSatisfy((sizeMb: number) => sizeMb > 16 && sizeMb <= 40);
});

test("a full tree still answers, and is cleared later", async () => {
  const { compare } = setUp({ treeMb: 1 / 64, copiesMb: 40 });
  const fresh: number[] = [];
  for (let run = 0; run < 67; run++) if ((await compare(`${run}`)).recalled === 0) fresh.push(run);
  expect(fresh).toEqual([0, 65]);
});

test("a killed copy makes the run start again", async () => {
  const { compare } = setUp();
  for (const script of ["w1", "w2"]) await compare(script);
  for (const id of copiesOf(process.pid)) process.kill(id, "SIGKILL");
  await expect(compare("w3")).rejects.toThrow(/the copy of scripted.* was killed from outside/);
  expect(await compare("w3")).toMatchObject({ recalled: 0 });
});

/** Makes runs of a folder whose driver has a script. */
function folderRuns(driver = "exec $TEST_DIR/helper_scripted $TEST_DIR/script") {
  const folder = folderWith({
    singleton_driver_act: driver,
    eventually_pass: "true",
  });
  copyFileSync(scripted(), join(folder, "helper_scripted"));
  const [runs, told]: [RememberedRuns, string[]] = [new RememberedRuns(), []];
  onTestFinished(() => runs.close());
  const make = async (letters: string, { settings = "", isSample = false, onLaunch = (_name: string) => {} } = {}) => {
    writeFileSync(join(folder, "script"), letters);
    const plan = await writtenPlanOf(folder + settings);
    const watched =
      (launch: Launcher): Launcher =>
      (name) => {
        onLaunch(name);
        return launch(name);
      };
    const run = (launch?: Launcher) => runOnGuests(plan, { ...defaultMode, launch: launch && watched(launch) });
    return (await runs.make({ use: "remembered", isSample, run, tell: (line) => told.push(line) })).result;
  };
  return { folder, make, told };
}

const warningsOf = (run: RunResult | undefined): string[] =>
  run?.untested?.flatMap(({ isWarning, reason }) => (isWarning ? reason : [])) ?? [];

const isStackFixed = (): boolean => readFileSync("/proc/sys/kernel/randomize_va_space", "utf8").startsWith("0");

test.for([
  { by: "a sample", letters: "n1", isSample: true },
  { by: "a new input", letters: "n2", isSample: false },
])("$by reveals a program that is not deterministic, and real processes follow", async (last, { skip }) => {
  skip(isStackFixed(), "the program needs random addresses");
  const { make, told } = folderRuns();
  const runs = [await make("n1"), await make("n1"), await make(last.letters, last), await make("n1")];
  expect(told).toEqual([expect.stringContaining("helper_scripted on test gives different answers to the same inputs")]);
  expect(runs.map(({ digest }) => digest === runs[0]?.digest)).toEqual([true, true, false, false]);
  expect(runs.map(({ untested = [] }) => untested.some(({ name }) => name === "repeatable"))).toEqual([
    false,
    false,
    true,
    true,
  ]);
  expect(runs.map(({ verdict }) => verdict)).toEqual(runs.map(() => runs[0]?.verdict));
  expect(warningsOf(runs[3])).toEqual([expect.stringContaining("search again with FAULTLINE_REMEMBER=0")]);
});

// The file changes before that launch. A sample has two passes of two programs.
test.for([
  { by: "a sample", letters: "m1", isSample: true, launch: 4 },
  { by: "the digest of a sample", letters: "m1", isSample: true, launch: 3 },
  { by: "a new input", letters: "m2", isSample: false, launch: 2 },
])("$by after the change of a mapped file during a run blames that file, and not the program", async (last) => {
  const { folder, make, told } = folderRuns(
    "for n in 1 2; do $TEST_DIR/helper_scripted $TEST_DIR/script$n $TEST_DIR/mapped; done",
  );
  const mapped = join(folder, "mapped");
  for (const name of ["mapped", "script1", "script2"]) writeFileSync(join(folder, name), "m1");
  await make("");
  writeFileSync(join(folder, "script2"), last.letters);
  let launches = last.launch;
  const onLaunch = (name: string): void => {
    if (name.startsWith("helper_scripted") && --launches === 0) writeFileSync(mapped, "x1");
  };
  const changed = await make("", { ...last, onLaunch });
  expect(told).toEqual([expect.stringContaining(`${mapped} has changed during a run`)]);
  expect([changed.digest, warningsOf(changed)]).toEqual([(await make("")).digest, []]);
});

test.for([
  { really: "false", verdict: "violated", runs: 3 },
  { really: "true", verdict: "unknown", runs: 4 },
])("real processes decide about a new failure: the check is $really there", async ({ really, verdict, runs }) => {
  const planWith = (check: string) => writtenPlanOf(folderWith({ singleton_driver_a: ":", eventually_a: check }));
  const [passing, failing] = [await planWith("true"), await planWith("false")];
  const remembered = new RememberedRuns();
  onTestFinished(() => remembered.close());
  // The first run fills the tree, and the second one stands for a failure that comes from it.
  const plans = [passing, failing];
  const run = vi.fn((launch?: Launcher) =>
    runOnGuests(plans.shift() ?? (really === "true" ? passing : failing), { ...defaultMode, launch }),
  );
  const make = () => remembered.make({ use: "remembered", isSample: false, run, tell: () => undefined });
  await make();
  expect([(await make()).result.verdict, run.mock.calls.length]).toEqual([verdict, runs]);
  await make();
  expect(run).toHaveBeenCalledTimes(runs + 1);
});

test("the budget of memory counts a program without a process, and real processes decide", async () => {
  const { make, told } = folderRuns();
  const excess = expect.objectContaining({ name: "budgets", verdict: "violated" });
  expect((await make("b", { settings: ":residentMb=99" })).checks).not.toContainEqual(excess);
  expect((await make("b", { settings: ":residentMb=10" })).checks).toContainEqual(excess);
  expect(told).toEqual([expect.stringContaining("near its budget of memory")]);
});

test("a pool takes samples, unless the user or a lack of memory forbids remembering", () => {
  const runs = Array.from({ length: 100 }, rememberingOn(1));
  expect(runs.flatMap((it, position) => (it?.isSample ? position + 1 : []))).toEqual([16, 80]);
  expect(rememberingOn(1_000_000)()).toBeUndefined();
  vi.stubEnv("FAULTLINE_REMEMBER", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(rememberingOn(1)()).toBeUndefined();
});
