/*
 * Which probes of a procedure show a loss of the quorum.
 */
import { expect, test } from "vitest";
import { Track } from "../../../../chaos/drill/targets/nodes/observe/track.ts";
import { quorumLossesOf, type Voters } from "../../../../chaos/drill/targets/nodes/procedure/quorum-losses.ts";

type Period = readonly [fromMs: number, toMs: number];

const names = ["n1", "n2", "n3"];
const all: Voters = { atMs: 0, count: 3, nodes: names };

function trackOf(period: Period | undefined, isRefusal: boolean): Track {
  const track = new Track();
  if (period === undefined) return track;
  const [fromMs, toMs] = period;
  for (let atMs = fromMs; atMs < toMs; atMs += 100) track.missed({ askedMs: atMs, atMs, isRefusal });
  track.answered({ askedMs: toMs, atMs: toMs });
  return track;
}

/** @param down by node: when it does not answer @param halt when no node serves */
function lossesOf(down: readonly Period[], halt?: Period, { voters = [all], isRefusal = true } = {}) {
  const nodes = names.map((name, at) => {
    const both = [down[at], halt].filter((it) => it !== undefined);
    const unserved: Period = [Math.min(...both.map(([ms]) => ms)), Math.max(...both.map(([, ms]) => ms))];
    return { name, runs: trackOf(down[at], isRefusal), serves: trackOf(both.length > 0 ? unserved : undefined, false) };
  });
  return quorumLossesOf({ nodes, voters, period: { fromMs: 0, toMs: 60_000 }, electionsMs: 15_000 });
}

const second: Period = [1_000, 2_000];

test("a restart of all members at once is a loss, even if it is short", () => {
  expect(lossesOf([second, second, second], second)).toEqual([{ fromMs: 1_000, toMs: 2_000, silent: names }]);
});

test("one slow answer of each member is no loss", () => {
  expect(lossesOf([second, second, second], second, { isRefusal: false })).toEqual([]);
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

test("a replaced node does not count, even if the drill hears of that only after the next election", () => {
  const down: Period[] = [
    [1_000, 60_000],
    [9_000, 13_000],
  ];
  const replaced = { atMs: 12_000, count: 3, nodes: ["n2", "n3"] };
  expect(lossesOf(down, [9_000, 11_000], { voters: [all, replaced] })).toEqual([]);
  expect(lossesOf(down, [9_000, 11_000])).toHaveLength(1);
});
