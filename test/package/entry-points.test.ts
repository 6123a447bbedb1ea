import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { publint } from "publint";
import { expect, test } from "vitest";
import { root } from "../tidy/sources.ts";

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

// install.long.test.ts gives publint the packed file, which takes several seconds to create.
test("publint has no error, warning or suggestion", async () => {
  expect((await publint({ pkgDir: root, pack: false })).messages).toEqual([]);
});
