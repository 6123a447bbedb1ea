import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { bundledPackages } from "../../../reports/host/bundles.ts";
import { root } from "../../tidy/sources.ts";

const textOf = (path: string): string => readFileSync(join(root, path), "utf8");
const declared = Object.entries<string>(JSON.parse(textOf("package.json")).dependencies);
const exact = declared.flatMap(([name, version]) => (version.startsWith("^") ? [] : name));

test("a dependency has a range, unless the manual gives the reason for one version", () => {
  const [, section = ""] = /## Update a dependency(.*?)\n## /s.exec(textOf("docs/README.md")) ?? [];
  const explained = section.match(/^\| `[^|]+/gm)?.flatMap((cell) => cell.match(/[@\w/-]+/g) ?? []);
  expect(explained?.sort()).toEqual(exact.toSorted());
});

test("a package that the commands contain has one version, so that an audit sees the code that runs", () => {
  const copied = declared.flatMap(([name]) => (bundledPackages.test(name) ? name : []));
  expect(copied).toContain("pino");
  expect(exact).toEqual(expect.arrayContaining(copied));
});
