/*
 * Which states need a run of the checks, how they travel, and how they are counted.
 */
import { expect, test } from "vitest";
import { statesText } from "../../../../reports/explain/account-text.ts";
import { mergeCoverage } from "../../../../reports/explain/campaign/coverage.ts";
import { type FileNode, FileTree } from "../../../../scenarios/disk/file-tree.ts";
import { ImageBase } from "../../../../scenarios/disk/image-base.ts";
import { imageOf, restoreImage, type TreeImage } from "../../../../scenarios/disk/tree-image.ts";
import type { Point } from "../../../../scenarios/targets/folder/run/port.ts";
import { Agenda } from "../../../../scenarios/targets/folder/search/agenda.ts";
import { attemptsIn } from "../../../../scenarios/targets/folder/search/attempts.ts";
import type { Footprint } from "../../../../scenarios/targets/folder/search/points.ts";
import { accountOf, sumOfStates } from "../../../../scenarios/verdict/account.ts";
import { CheckedStates } from "../../../../sim/search/folder/checked-states.ts";
import { hashedState } from "../../../../sim/targets/folder/states.ts";

type Change = (tree: FileTree, file: FileNode) => unknown;

function imageAfter(change: Change, from: TreeImage = []): TreeImage {
  let inodes = 100 * from.length;
  const tree = new FileTree({ kind: "ext4", nowMs: () => 0, nextInode: () => ++inodes });
  restoreImage(tree, from);
  if (from.length === 0) create(tree, "f");
  const file = tree.root.entries.get("f");
  if (file?.type !== "file") throw new Error("f is no file");
  change(tree, file);
  return imageOf(tree);
}

const create = (tree: FileTree, name: string) => tree.add({ directory: tree.root, name }, tree.newFile(0o644));
const writeAt =
  (offset: number): Change =>
  (tree, file) =>
    tree.write(file, offset, Uint8Array.of(7));
const size = 300 * 4096;
const setUp = imageAfter((tree, file) => tree.write(file, 0, new Uint8Array(size).fill(1)));
const base = new ImageBase(setUp);
const stateOf = (disk: TreeImage, notes: TreeImage = []) => ({
  ...hashedState({ disk, notes, memory: [], wallMs: 0 }),
  disk: structuredClone(base.reduce(disk)),
});
const look = (seen: Partial<Footprint[number]>): Footprint => [
  { path: "/f", found: [], missing: [], hasListing: false, hasStatus: false, ranges: [], ...seen },
];
const read = (start: number, end: number) => look({ ranges: [{ start, end }] });

test("only the changed pages of a state travel, and the other thread restores all", () => {
  const sent = stateOf(imageAfter(writeAt(600_000), setUp));
  const pages = [...(sent.disk[0]?.content?.chunks.values() ?? [])].flatMap((chunk) => [...chunk.values()]);
  expect(pages.reduce((sum, { length }) => sum + length, 0)).toBe(4096);
  const received = new ImageBase(structuredClone(setUp)).complete(sent.disk);
  expect(stateOf(imageAfter(() => undefined, received)).hash).toBe(sent.hash);
  expect(stateOf(setUp).hash).not.toBe(sent.hash);
});

test.each<[string, Change, Footprint, Footprint]>([
  ["a page", writeAt(4096), read(4096, 8192), read(8192, size)],
  ["a page of a whole chunk", writeAt(600_000), read(0, size), read(0, 8192)],
  ["a byte before a truncation", writeAt(3), read(0, 4), read(0, 3)],
  ["the end", (tree, file) => tree.resize(file, size + 1), read(size, size + 4096), read(0, size)],
  ["the size", writeAt(size), look({ hasStatus: true }), read(0, 4096)],
  [
    "the time",
    (_, file) => Object.assign(file, { modifiedMs: 1 }) && file.content.write(9, Uint8Array.of(2)),
    look({ hasStatus: true }),
    look({}),
  ],
  ["the mode", (tree, file) => tree.changeAttributes(file, { permissions: 0 }), look({}), look({ path: "" })],
  ["a name", (tree) => create(tree, "g"), look({ path: "", missing: ["g"] }), look({ path: "", found: ["f"] })],
  ["a listing", (tree) => create(tree, "g"), look({ path: "", hasListing: true }), read(0, size)],
])("a state that differs in %s needs a run only if the checks have looked there", (_, change, seeing, blind) => {
  const first = imageAfter(writeAt(0), setUp);
  const outcomeUnder = (footprint: Footprint | undefined, notes?: TreeImage) => {
    const checked = new CheckedStates<string>();
    checked.add(stateOf(first), "known", footprint);
    return checked.find(stateOf(imageAfter(change, first), notes));
  };
  expect(outcomeUnder(blind)).toBe("known");
  expect([outcomeUnder(seeing), outcomeUnder(undefined), outcomeUnder(blind, setUp)]).not.toContain("known");
});

test("each kind of step gets each fault before a second one, and a file that no check reads comes last", () => {
  const place = { node: "test", during: "drivers" } as const;
  const points = ["/log", "/log", "/f", "/f", "/f"].map(
    (subject, point): Point => ({ ...place, point, atMs: 0, call: "write", subject }),
  );
  const attemptsAt = attemptsIn(points, read(0, 4096));
  const attempts = points.flatMap((it) =>
    (["kill", "powerLoss"] as const).flatMap((by) => attemptsAt(it, { ...place, point: it.point, by })),
  );
  expect(
    new Agenda()
      .take(attempts, Infinity)
      .map(({ fault }) => fault.point)
      .join(""),
  ).toMatch(/^[23]{6}4{3}[01]{6}$/);
});

test("the states of shards add up, and untried ones make a search short", () => {
  const row = { name: "powerLoss", runs: 2, total: 2 };
  const sampled = { ...row, states: sumOfStates([{ tried: 5, total: 9, failed: 1, sampledPoints: 1 }]) };
  const { tried: points } = mergeCoverage(
    [row, sampled, sampled, row].map((it) => ({ tried: [it], scopes: [], limits: [], points: [], scenarios: [] })),
  );
  const { account } = accountOf({ tallies: [], runs: 1, searchedRuns: 1, untested: [], points });
  expect(statesText(account)).toMatch(/^10 of 18 states .*; 2 failed \(.*\); .*only a sample at 2 points$/);
  expect(account.short).toMatchObject({ unit: "states", done: 10, sufficient: 18 });
});
