/*
 * The paths of a project, the memory of costly work, and the comparison of two runs.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Project } from "../../../sim/guest/native/files/project.ts";
import { Remembered } from "../../../sim/guest/servers/store/remembered.ts";
import { Repetition } from "../../../sim/guest/world/repetition.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

test.each([
  ["ROOT/tests/a.py", "/_/_/_/_/project/a.py"],
  ["-cp ROOT/lib/*:ROOT/tests", "-cp /_/_/_/_/lib/*:/_/_/_/_/project"],
  ["-IROOT/tests/../include", "-I/_/_/_/_/include"],
  ["--log=file://ROOT/log.xml", "--log=file:///_/_/_/_/log.xml"],
  ["ROOT/tests-old/a", "/_/_/_/_/tests-old/a"],
  ["ROOT-old/a /dataROOT $HOMEROOT /tmp/pid", "ROOT-old/a /dataROOT $HOMEROOT /tmp/pid"],
])("a guest sees %s as %s", (text, expected) => {
  const root = temporaryFolder({ ".git": "" });
  const project = Project.around(join(root, "tests"));
  expect(project?.rewritten(text.replaceAll("ROOT", root))).toBe(expected.replaceAll("ROOT", root));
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
  ["a listed folder gets a file of the same kind", "b.jar", "", undefined],
  ["a listed folder gets another file", "output.log", "", 7],
])("a result is remembered only while it is current: %s", (_, name, text, expected) => {
  useNewCache();
  const [folder, memory] = [temporaryFolder({ "a.jar": "a" }), new Remembered<number>("test", [])];
  memory.store({ value: 7, sources: ["a.jar", "*.jar", "optional.conf"].map((each) => join(folder, each)) });
  if (text === undefined) rmSync(join(folder, name));
  else writeFileSync(join(folder, name), text);
  expect(memory.recall()?.value).toBe(expected);
});

test.each([[[]], [[0xff, 0x0f, 0x6f]]])("a damaged file of the cache counts as no result: %j", (bytes) => {
  const [first, memory] = [useNewCache(), new Remembered<number>("test", [])];
  memory.store({ value: 7, sources: [] });
  const second = useNewCache();
  mkdirSync(second);
  writeFileSync(join(second, ...readdirSync(first)), Buffer.from(bytes));
  expect(memory.recallOr(() => ({ value: 8, sources: [] })).value).toBe(8);
});

test("the difference of two long writes shows their file and their first different bytes", () => {
  const repetition = new Repetition();
  for (const [position, add] of [repetition.addFirst, repetition.addSecond].entries()) {
    add(1, "write n1 /data/log");
    add(1, "at 0", Buffer.from(`${"x".repeat(1_000)}${position}`));
  }
  expect(repetition.check().detail).toMatch(/n1 \/data\/log\n.*from byte 960: "x{40}0"\n.*from byte 960: "x{40}1"$/);
});
