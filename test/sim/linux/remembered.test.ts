/*
 * The paths of a project, the memory of costly work, and the comparison of two runs.
 */

import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { usedAs } from "../../../sim/linux/files/host-files.ts";
import { Project } from "../../../sim/linux/files/project.ts";
import { Remembered } from "../../../sim/targets/store/cached-work.ts";
import { Repetition } from "../../../sim/world/repetition.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test.each([
  ["ROOT/tests/a.py", "/_/_/_/_/project/a.py"],
  ["-cp ROOT/lib/*:ROOT/tests", "-cp /_/_/_/_/lib/*:/_/_/_/_/project"],
  ["-IROOT/tests/../include", "-I/_/_/_/_/include"],
  ["--log=file://ROOT/log.xml", "--log=file:///_/_/_/_/log.xml"],
  ["ROOT/tests-old/a", "/_/_/_/_/tests-old/a"],
  ["ROOT/tests 2/a ROOT/tests 3", "ROOT/tests 2/a /_/_/_/_/project 3"],
  ["ROOT-old/a /dataROOT $HOMEROOT /tmp/pid", "ROOT-old/a /dataROOT $HOMEROOT /tmp/pid"],
])("a guest sees %s as %s", (text, expected) => {
  const root = temporaryFolder({ ".git": "", "tests 2/a": "" });
  const project = Project.around(join(root, "tests"));
  expect(project?.rewritten(text.replaceAll("ROOT", root))).toBe(expected.replaceAll("ROOT", root));
});

test("a deep store file still reaches its project's root, and the path of a URL is no folder", () => {
  const root = temporaryFolder({ ".git": "" });
  expect(Project.around(join(root, "a/b/c/d/e/f"))?.pathOf(`${root}/kv`)).toBe("/_/kv");
  expect(Project.around("/absent")?.rewritten("/absent /absent/v1")).toBe("/absent /absent/v1");
});

function useNewCache(): string {
  const cache = temporaryFolder();
  vi.stubEnv("FAULTLINE_CACHE", cache);
  onTestFinished(() => void vi.unstubAllEnvs());
  return join(cache, "stores");
}

test.each([
  ["a source changes", "a.jar", "longer", undefined],
  ["a source is removed", "a.jar", undefined, undefined],
  ["a missing file appears", "optional.conf", "", undefined],
  ["a listed folder gets a file", "new", "", undefined],
  ["a file that was only looked up grows", "output.log", "more", undefined],
  ["such a file is only touched", "output.log", "", 7],
])("a result is remembered only while it is current: %s", (_, name, text, expected) => {
  useNewCache();
  const [folder, memory] = [temporaryFolder({ "a.jar": "a", "output.log": "" }), new Remembered<number>("test", [])];
  const lookedUp = usedAs("lookedUp", [join(folder, "optional.conf"), join(folder, "output.log")]);
  const listed = usedAs("listed", name === "new" ? [folder] : []);
  memory.store({ value: 7, sources: [...usedAs("read", [join(folder, "a.jar")]), ...listed, ...lookedUp] });
  expect(memory.recall()?.value).toBe(7);
  if (text === undefined) rmSync(join(folder, name));
  else writeFileSync(join(folder, name), text);
  expect(memory.recall()?.value).toBe(expected);
});

test.each([[[]], [[0xff, 0x0f, 0x6f]]])("a damaged file of the cache counts as no result: %j", (bytes) => {
  const [first, memory] = [useNewCache(), new Remembered<number>("test", [])];
  memory.store({ value: 7, sources: [] });
  const second = useNewCache();
  mkdirSync(second);
  writeFileSync(join(second, ...readdirSync(first).filter((name) => name.endsWith(".v8"))), Buffer.from(bytes));
  expect(memory.recallOr(() => ({ value: 8, sources: [] })).value).toBe(8);
});

test("the difference of two long writes shows their file and their first different bytes", () => {
  const repetition = new Repetition();
  for (const [position, add] of [repetition.addFirst, repetition.addSecond].entries()) {
    add(1, "write n1 /data/log");
    add(1, "at 0", Buffer.from(`${"x".repeat(1_000)}${position}`));
  }
  expect(repetition.check().detail).toMatch(/n1 \/data\/log\n.*from byte 960: "…x{40}0"\n.*from byte 960: "…x{40}1"$/);
});
