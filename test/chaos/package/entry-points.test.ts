import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { publint } from "publint";
import { expect, test } from "vitest";
import { root } from "../../tidy/sources.ts";

test("the package has exactly three entry points, which load with import and with require", () => {
  const { exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  expect(Object.keys(exports)).toEqual([".", "./sim", "./check"]);
  const script = `
    const names = ["faultline", "faultline/sim", "faultline/check"];
    names.forEach((name) => require(name));
    Promise.all(names.map((name) => import(name))).then((all) => console.log(JSON.stringify(all.map(Object.keys))));`;
  expect(JSON.parse(execFileSync(process.execPath, ["-e", script], { cwd: root, encoding: "utf8" }))).toEqual([
    expect.arrayContaining(["at", "faults", "scenario", "startCluster", "workload"]),
    expect.arrayContaining(["simulate"]),
    ["checkHistory", "faultPlan", "kvHistory", "kvRequest", "readHistory", "toHold"],
  ]);
});

test("a loader without ES modules, such as Jest's, gets the same exports and can simulate", () => {
  const script = `
    const names = ["faultline", "faultline/sim", "faultline/check"];
    const keys = (all) => all.map((one) => Object.keys(one).sort());
    require("faultline/sim").simulate({ members: 1 }, ({ spawn }) => spawn("worker", () => 7).result).then(async ([run]) => {
      const imported = await Promise.all(names.map((name) => import(name)));
      require("node:assert").deepStrictEqual(keys(names.map((name) => require(name))), keys(imported));
      console.log(require.resolve("faultline/sim").slice(-7), run.result);
    });`;
  const args = ["--no-experimental-require-module", "-e", script];
  expect(execFileSync(process.execPath, args, { cwd: root, encoding: "utf8" })).toBe("sim.cjs 7\n");
});

// install.long.test.ts gives publint the packed file, which takes several seconds to create.
test("publint has no error, warning or suggestion", async () => {
  expect((await publint({ pkgDir: root, pack: false })).messages).toEqual([]);
});
