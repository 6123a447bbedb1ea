/*
 * The dates of plans that run on the user's files.
 */

import { utimesSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readTestFolder } from "../../../../reports/load/test-folder.ts";
import { commandsIn } from "../../../../scenarios/plan/plan.ts";
import type { Container } from "../../../../scenarios/targets/folder/container.ts";
import { baselinesOf, withCommands } from "../../../../scenarios/targets/folder/search/plans.ts";
import { containerRootOf } from "../../../../sim/linux/files/container-root.ts";
import { afterNewerFiles, dateAfterChange, startOf } from "../../../../sim/targets/folder/dates.ts";
import { fileOrderAround, timesOf } from "../../../../sim/targets/folder/file-order.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { folderWith } from "./scripts.ts";

const at = (time: string): number => Date.parse(`2090-${time}Z`);

function setUp() {
  const from = temporaryFolder({ read: "", other: "" });
  const plain = readTestFolder(folderWith({ anytime_a: "" }));
  const crash = { ...plain, copy: { format: 2, from, named: [], include: [], readOnly: [], titles: [] } };
  const suite = { ...plain, project: { format: 1, from, folder: from, files: [], titles: [] } };
  const touch = (name: string, time: string) => utimesSync(join(from, name), 0, at(time) / 1_000);
  return { plain, crash, suite, touch };
}

test("crash begins at the next minute and test at the next hour, unless a setting, a file or a certificate needs another time", () => {
  const { plain, crash, suite, touch } = setUp();
  const startMsOf = (folder: typeof plain) => startOf(folder, at("03-01T12:00")).wallMs;
  expect([plain, crash, suite].map(startMsOf)).toEqual([undefined, at("03-01T12:01"), at("03-01T13:00")]);
  expect(startMsOf({ ...crash, dateMs: 5 })).toBe(5);
  expect(startMsOf({ ...suite, certificates: [{ fromMs: 0, toMs: at("03-01T13:00") }] })).toBe(at("03-01T12:01"));
  touch("other", "05-05T01:00");
  expect(startMsOf(crash)).toBe(at("05-05T01:01"));
});

test("a replay keeps its date until a file that it has read is newer", () => {
  const { crash, touch } = setUp();
  const undated = baselinesOf(crash, 1)[0] ?? expect.unreachable();
  const plan = withCommands(undated, { wallMs: at("03-02T00:00") });
  const used = [{ name: "read", hash: "0 bytes", modifiedMs: 0 }];
  touch("other", "04-04T01:00");
  expect(afterNewerFiles(plan, crash, used)).toBe(plan);
  expect(
    dateAfterChange(plan, { ...crash, certificates: [{ fromMs: at("01-01T00:00"), toMs: Infinity }] }),
  ).toBeUndefined();
  expect(commandsIn(afterNewerFiles(plan, crash)).wallMs).toBe(at("04-04T01:01"));
  touch("read", "05-05T01:00");
  expect(commandsIn(afterNewerFiles(plan, crash, used)).wallMs).toBe(at("05-05T01:01"));
  expect(afterNewerFiles(undated, crash, used)).toBe(undated);
});

test("the order of a project has its newest files and directories, and never splits equal times", () => {
  const folder = temporaryFolder({
    a: "",
    b: "",
    c: "",
    d: "",
    "node_modules/p": "",
    ".git/x": "",
    "reports/out/x": "",
  });
  for (const [name, time] of Object.entries({ a: 4, b: 2, c: 2, d: 1, node_modules: 3 }))
    utimesSync(join(folder, name), 0, time);
  expect(fileOrderAround(folder)).toEqual([["b", "c"], ["node_modules"], ["a"]]);
  expect(fileOrderAround(folder, { visitedMax: 5, recordedMax: 3 })).toEqual([["node_modules"], ["a"]]);
  expect(fileOrderAround(folder, { visitedMax: 4, recordedMax: 3 })).toBeUndefined();
});

test("a container sees that order in its mounts, and an older plan sees one time", () => {
  const folder = temporaryFolder({ old: "", new: "" });
  const container = {
    mounts: [{ type: "bind", path: "/app", realPath: folder }],
    directory: "/",
    user: {},
  } as unknown as Container;
  const image = {
    type: "directory",
    permissions: 0o755,
    owner: 0,
    group: 0,
    modifiedMs: 0,
    entries: new Map(),
  } as const;
  const gapsMs = [timesOf([["new"]], folder), undefined].map((times) => {
    const app = containerRootOf(container, image, times).lower.child("app");
    return Number(app?.child("new")?.modifiedMs) - Number(app?.child("old")?.modifiedMs);
  });
  expect(gapsMs).toEqual([1_000, 0]);
});
