/*
 * Which probes of a procedure show a loss of the quorum.
 */
import { expect, test } from "vitest";
import { Track } from "../../../../../chaos/targets/nodes/observe/track.ts";
import {
  type Absences,
  quorumLossesOf,
  unprovenTexts,
  type Voters,
} from "../../../../../chaos/targets/nodes/procedure/quorum-losses.ts";
import type { Attempt } from "../../../../../scenarios/run/impact/attempts.ts";

type Period = readonly [fromMs: number, toMs: number];

const names = ["n1", "n2", "n3"];
const voterOf = (name: string, places = [name]) => ({ name, places });
const votersOf = (some: readonly string[], atMs = 0): Voters => ({ atMs, voters: some.map((name) => voterOf(name)) });
const all = votersOf(names);

function trackOf(period: Period | undefined): Track {
  const track = new Track();
  if (period === undefined) return track;
  const [fromMs, toMs] = period;
  for (let atMs = fromMs; atMs < toMs; atMs += 100) track.missed({ askedMs: atMs, atMs, isRefusal: false });
  track.answered({ askedMs: toMs, atMs: toMs });
  return track;
}

interface Setting {
  readonly voters?: readonly Voters[];
  /** By node: when it is certainly away. Default: whenever the drill's client gets no answer. */
  readonly proven?: readonly Period[];
  readonly possible?: readonly Period[];
  readonly deniedMs?: readonly number[];
  /** When the voter m4 is away at its advertised URL. Absent: it has never answered there. */
  readonly m4?: readonly Period[];
}

const period = { fromMs: 0, toMs: 60_000 };
const electionsMs = 15_000;
const timesIn = ([fromMs, toMs]: Period): number[] =>
  Array.from({ length: (toMs - fromMs) / 200 }, (_, at) => fromMs + at * 200);
const isIn = (atMs: number, [fromMs, toMs]: Period = [0, 0]): boolean => atMs >= fromMs && atMs < toMs;

const listOf = (it: Period | undefined) => (it ? [{ fromMs: it[0], toMs: it[1] }] : []);

function nodeOf(name: string, down: Period | undefined, proven: Period | undefined, halt?: Period, possible?: Period) {
  const both = [down, halt].filter((it) => it !== undefined);
  const unserved: Period = [Math.min(...both.map(([ms]) => ms)), Math.max(...both.map(([, ms]) => ms))];
  const serves = trackOf(both.length > 0 ? unserved : undefined);
  return { name, serves, proven: listOf(proven), possible: listOf(possible) };
}

/** @param down by node: when it does not answer @param halt when no node serves */
function findIn(
  down: readonly Period[],
  halt?: Period,
  { voters = [all], proven = down, possible = [], deniedMs = [], m4 }: Setting = {},
) {
  const nodes = names.map((name, at) => nodeOf(name, down[at], proven[at], halt, possible[at]));
  const reads = timesIn([0, 60_000]).map(
    (atMs): Attempt => ({ kind: "read", node: "n3", beganMs: atMs, endedMs: atMs, isOk: !isIn(atMs, halt) }),
  );
  const absences = new Map<string, Absences>(nodes.map((it) => [it.name, it]));
  if (m4 !== undefined) absences.set("m4", { proven: m4.flatMap(listOf), possible: [] });
  return quorumLossesOf({ nodes, absences, voters, period, electionsMs, calls: { type: "reads", reads, deniedMs } });
}

const lossesOf = (...observed: Parameters<typeof findIn>) => findIn(...observed).losses;

const second: Period = [1_000, 2_000];

test("a restart of all members at once is a loss, even if it is short", () => {
  expect(lossesOf([second, second, second], second)).toEqual([{ fromMs: 1_000, toMs: 2_000, silent: names }]);
});

test("a voter that the file lacks counts as away while it is silent at its advertised URL", () => {
  const findingsWith = (m4?: readonly Period[]) =>
    findIn([second], second, { voters: [votersOf([...names, "m4"])], ...(m4 && { m4 }) });
  expect(findingsWith([second])).toMatchObject({ losses: [{ silent: ["m4", "n1"] }], unproven: [] });
  expect(findingsWith([[5_000, 6_000]])).toMatchObject({ losses: [], unproven: [] });
  expect(findingsWith()).toMatchObject({ losses: [], unproven: [{ silent: ["m4", "n1"], cause: "address" }] });
});

test("a voter that has moved is not away while it answers at its new URL", () => {
  const voters = [{ atMs: 0, voters: [voterOf("n1", ["n1", "m4"]), voterOf("n2"), voterOf("n3")] }];
  expect(findIn([[0, 60_000], second], second, { voters, m4: [] })).toMatchObject({ losses: [], unproven: [] });
  expect(lossesOf([[0, 60_000], second], second, { voters, m4: [second] })).toMatchObject([{ silent: ["n1", "n2"] }]);
});

test("a loss names its nodes in the order of the file, however the cluster lists them", () => {
  const voters = [votersOf(names.toReversed())];
  expect(lossesOf([second, second], second, { voters }).map(({ silent }) => silent)).toEqual([["n1", "n2"]]);
});

test("one slow answer of each member is no loss", () => {
  expect(lossesOf([second, second, second], second, { proven: [] })).toEqual([]);
});

test("several rounds of an election are no loss, but a longer halt is one", () => {
  expect(lossesOf([[1_000, 9_000]], [1_000, 7_000])).toEqual([]);
  expect(lossesOf([], [1_000, 17_000])).toEqual([{ fromMs: 1_000, toMs: 17_000, silent: [] }]);
});

test("a client that connects late to the previous member of a rolling restart shows no loss", () => {
  expect(
    lossesOf(
      [
        [1_000, 3_500],
        [3_000, 6_000],
      ],
      [3_000, 5_000],
      {
        proven: [
          [1_000, 2_500],
          [3_000, 5_500],
        ],
      },
    ),
  ).toEqual([]);
});

test("members that have closed only their client ports still count, so a loss is as long as the halt", () => {
  const down: Period[] = [
    [1_000, 17_000],
    [1_500, 17_000],
  ];
  expect(lossesOf(down)).toEqual([]);
  expect(lossesOf(down, [8_000, 18_000])).toEqual([{ fromMs: 8_000, toMs: 18_000, silent: ["n1", "n2"] }]);
});

test("one slow read while two members shut down in order is no halt", () => {
  const down: Period = [1_000, 9_000];
  expect(lossesOf([down, down], [3_000, 3_100])).toEqual([]);
  expect(lossesOf([down, down], [3_000, 3_200])).toHaveLength(1);
});

test("a replaced node does not count, even if the drill hears of that only after the next election", () => {
  const down: Period[] = [
    [1_000, 60_000],
    [9_000, 13_000],
  ];
  const replaced = votersOf(["n2", "n3", "m4"], 12_000);
  expect(lossesOf(down, [9_000, 11_000], { voters: [all, replaced] })).toEqual([]);
  expect(lossesOf(down, [9_000, 11_000])).toHaveLength(1);
});

test("closed ports show a kill of the majority with an immediate restart, also between two reads", () => {
  const down: Period = [1_200, 3_600];
  const proven: Period[] = [
    [1_020, 1_150],
    [1_030, 1_160],
  ];
  expect(lossesOf([down, down], [1_200, 2_200], { proven })).toEqual([
    { fromMs: 1_030, toMs: 2_200, silent: ["n1", "n2"] },
  ]);
  expect(lossesOf([], undefined, { proven })).toEqual([{ fromMs: 1_030, toMs: 1_200, silent: ["n1", "n2"] }]);
});

test("possible absences prove no loss, but are reported", () => {
  const possible = [second, second];
  expect(findIn([second, second], second, { proven: [], possible })).toMatchObject({
    losses: [],
    unproven: [{ fromMs: 1_000, toMs: 2_000, silent: ["n1", "n2"] }],
  });
  expect(findIn([second, second], second, { proven: [second], possible: [[0, 0], second] }).unproven).toHaveLength(1);
  expect(findIn([second, second], second, { possible })).toMatchObject({ losses: [{}], unproven: [] });
});

test("served reads end no doubt, because a restart can fall between two", () => {
  const unproven = { fromMs: 1_000, toMs: 2_000, silent: ["n1", "n2"] };
  expect(findIn([], undefined, { possible: [second, second] })).toMatchObject({
    losses: [],
    unproven: [{ ...unproven, cause: "delay" }],
  });
  expect(findIn([second, second])).toMatchObject({ losses: [], unproven: [{ ...unproven, cause: "silence" }] });
});

test("doubts of one kind share a sentence", () => {
  const doubt = { fromMs: 0, toMs: 300, silent: ["n1", "n2"], cause: "delay" } as const;
  expect(unprovenTexts([doubt, { ...doubt, toMs: 700 }, { ...doubt, cause: "silence" }])).toEqual([
    expect.stringContaining("were silent at the same time (n1, n2; for up to 0.3 s)"),
    expect.stringContaining("were away at the same time (n1, n2; 2 times, for up to 0.7 s)"),
  ]);
  expect(unprovenTexts([{ ...doubt, cause: "address" }])).toEqual([expect.stringContaining("its advertised URL")]);
});

test("a voter that has never started is silent, also if the drill hears of it only during the halt", () => {
  const four = { voters: [...all.voters, voterOf("m4", [])] };
  const voters = [all, { ...four, atMs: 2_500 }, { ...four, atMs: 5_500 }, votersOf([...names, "m4"], 6_000)];
  expect(lossesOf([[2_000, 60_000]], [2_000, 7_000], { voters })).toEqual([
    { fromMs: 2_000, toMs: 7_000, silent: ["m4", "n1"] },
  ]);
  expect(lossesOf([], [2_000, 7_000], { voters })).toEqual([]);
  expect(lossesOf([[5_800, 60_000]], [5_800, 8_000], { voters })).toEqual([]);
});

test("a refused user hides the quorum, unless the majority is silent or the halt is long without it", () => {
  const halt: Period = [1_000, 45_000];
  const deniedMs = timesIn(halt);
  expect(findIn([], halt, { deniedMs })).toMatchObject({ losses: [], unseen: [{ fromMs: 1_000, toMs: 45_000 }] });
  expect(lossesOf([second, second], halt, { deniedMs })).toHaveLength(1);
  expect(lossesOf([], halt, { deniedMs: [2_000] })).toEqual([{ fromMs: 2_000, toMs: 45_000, silent: [] }]);
});

/** The replica n2 refuses each write. @param held the primary n1 answers the writes of that time only at its end */
function findInStore(down: readonly (Period | undefined)[], held?: Period) {
  const two = ["n1", "n2"];
  const writes = timesIn([0, 60_000]).flatMap((beganMs) =>
    two.map((node): Attempt => {
      const endedMs = held && node === "n1" && isIn(beganMs, held) ? held[1] : beganMs + 1;
      return { kind: "write", node, beganMs, endedMs, isOk: node === "n1" && !isIn(beganMs, down[0]) };
    }),
  );
  const nodes = two.map((name, at) => nodeOf(name, down[at], down[at]));
  const voters = [votersOf(two)];
  return quorumLossesOf({
    nodes,
    absences: new Map(nodes.map((it) => [it.name, it])),
    voters,
    period,
    electionsMs,
    calls: { type: "writes", writes },
  });
}

const lossesOfStore = (...observed: Parameters<typeof findInStore>) => findInStore(...observed).losses;

test("a store loses its quorum only if its writes stop", () => {
  const restart: Period = [3_000, 8_000];
  expect(lossesOfStore([undefined, restart])).toEqual([]);
  expect(lossesOfStore([undefined, restart], [4_000, 5_200])).toEqual([]);
  expect(lossesOfStore([undefined, restart], restart)).toMatchObject([{ toMs: 8_000, silent: ["n2"] }]);
  expect(lossesOfStore([second])).toMatchObject([{ silent: ["n1"] }]);
  expect(lossesOfStore([], restart)).toEqual([]);
});

test("a store whose ports stay open is in doubt if its writes stop for longer than any failover", () => {
  expect(findInStore([], [3_000, 17_000])).toEqual({ losses: [], unseen: [], unproven: [] });
  expect(findInStore([], [3_000, 19_000])).toMatchObject({ losses: [], unseen: [{ toMs: 19_000 }] });
  expect(findInStore([[3_000, 19_000]])).toMatchObject({ losses: [{ silent: ["n1"] }], unseen: [] });
});
