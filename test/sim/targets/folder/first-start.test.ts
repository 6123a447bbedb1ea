/*
 * The order and the restarts of a first start, on services that are only functions.
 */
import { expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { killedBy } from "../../../../scenarios/run/process-ends.ts";
import { launch } from "../../../../scenarios/run/work.ts";
import type { Container } from "../../../../scenarios/targets/folder/container.ts";
import { FirstStart } from "../../../../scenarios/targets/folder/run/first-start.ts";
import { Timeline } from "../../../../sim/machine/timeline.ts";
import { folderWith } from "./scripts.ts";

/** Returns the exit code and the duration of one start, or undefined if the service stays up. */
type Behaviour = (nowMs: number, up: ReadonlySet<string>) => readonly [code: number, durationMs: number] | undefined;

const folderOf = (Procfile: string, settings = "except=") =>
  readTestFolder(`${folderWith({ singleton_driver_a: "", Procfile })}:${settings}`);
const fails = [1, 10] as const;

function started(Procfile: string, behaviours: Record<string, Behaviour>) {
  const [folder, timeline, up] = [folderOf(Procfile), new Timeline(), new Set<string>()];
  const outcome: { starts: string; problems?: string[] } = { starts: "" };
  const runService = (name: string): void => {
    const [code, durationMs = 0] = behaviours[name]?.(timeline.nowMs, up) ?? [];
    outcome.starts += name;
    if (code === undefined) timeline.later(2_000, () => up.add(name));
    else timeline.later(durationMs, () => start.noteEnd({ name, status: { type: "code", code }, log: ["no"] }, false));
  };
  const start = new FirstStart(folder, { nowMs: () => timeline.nowMs, later: timeline.later, runService }, runService);
  for (const { name } of folder.services) if (start.stateOf(name) === "running") runService(name);
  launch(start.awaitStart(0), (problems) => {
    outcome.problems = problems.map((it) =>
      "task" in it ? `${it.task} hangs` : "name" in it ? it.name : it.unhealthy,
    );
  });
  while (outcome.problems === undefined && timeline.nowMs < 1e6) timeline.step();
  return outcome;
}

test("a broken service gets six starts, and a service after it gets none", () => {
  expect(started("a: x\nb: x\nc (after b): x", { b: () => fails })).toEqual({ starts: "abbbbbb", problems: ["b"] });
});

test("services that end until a slow one is up may form a chain", () => {
  const needing =
    (name: string): Behaviour =>
    (_, up) =>
      up.has(name) ? undefined : fails;
  const behaviours = { a: (nowMs: number) => (nowMs < 30_000 ? fails : undefined), b: needing("a"), c: needing("b") };
  expect(started("a: x\nb: x\nc: x", behaviours).problems).toEqual([]);
});

test("a service may end for as long as a task runs", () => {
  const { problems } = started("a (task): x\nb: x", {
    a: () => [0, 400_000],
    b: (ms) => (ms < 400_000 ? fails : undefined),
  });
  expect(problems).toEqual([]);
});

test("a task is repeated after an error, and has the time limit of a command", () => {
  const Procfile = "a (task): x\nb (after a): x";
  expect(started(Procfile, { a: (ms) => (ms === 0 ? fails : [0, 1]) })).toEqual({ starts: "aab", problems: [] });
  expect(started(Procfile, { a: () => fails })).toEqual({ starts: "aaaaaa", problems: ["a"] });
  expect(started(Procfile, {})).toEqual({ starts: "a", problems: ["a hangs"] });
});

test.each([
  { isInherited: true, ending: "fails", problems: 0, unchecked: ["a"] },
  { isInherited: true, ending: "fails", forMs: 25_000, problems: 0, unchecked: [] },
  { isInherited: false, ending: "fails", problems: 1, unchecked: [] },
  { isInherited: false, ending: "is skipped", problems: 0, unchecked: [] },
])(
  "a health check that $ending at first (inherited: $isInherited) leaves $unchecked unchecked",
  ({ isInherited, ending, forMs = 200_000, ...expected }) => {
    const times = { intervalMs: 1_000, timeoutMs: 1_000, retries: 3, startPeriodMs: 0, startIntervalMs: 1_000 };
    const given: Partial<Container> = { words: ["work"], healthCheck: { ...times, words: [], isInherited } };
    const [services, timeline] = [[{ name: "a", line: "", container: given as Container }], new Timeline()];
    const early = ending === "fails" ? ({ type: "code", code: 1 } as const) : killedBy("SIGKILL").status;
    const nothing = () => undefined;
    const start = new FirstStart(
      { ...folderOf("a: x"), services },
      {
        nowMs: () => timeline.nowMs,
        later: timeline.later,
        runService: nothing,
        startHealthCheck(_, { onEnd }) {
          onEnd(timeline.nowMs < forMs ? early : { type: "code", code: 0 });
          return { kill: nothing };
        },
      },
      nothing,
    );
    const counts: number[] = [];
    launch(start.awaitStart(0), ({ length }) => counts.push(length));
    while (counts.length === 0 && timeline.nowMs < 1e6) timeline.step();
    expect({ problems: counts[0], unchecked: [...start.unchecked] }).toEqual(expected);
  },
);

test.each([
  ["a (once): x", /Procfile:1: "once" is no option/],
  ["redis: x\na (after rediss): x", /Procfile:2: a waits for "rediss".*redis/],
  ["c (after a): x\na (after b): x\nb (after a): x", /Procfile:2: a can never start: a after b after a/],
  ["a (task): x", /it has no service/],
])("the Procfile %j is refused", (Procfile, message) => {
  expect(() => folderOf(Procfile)).toThrow(message);
});

test.each(["today", "2027-02-29", "2025-12-31", "2027-01-01T24:00"])("the date %s is refused", (date) => {
  expect(() => folderOf("a: x", `date=${date}`)).toThrow(/is no date/);
});
