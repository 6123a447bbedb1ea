import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { allChecks } from "../../scenarios/check/all.ts";
import { root } from "../tidy/sources.ts";

const read = (...path: string[]): string => readFileSync(join(root, "scenarios", ...path), "utf8");
const codeBlocks = (page: string): string[] => [...page.matchAll(/```ts\n(.*?)```/gs)].map((found) => found[1] ?? "");

test("the page on checks describes every check with the sentence that the program prints", () => {
  const rows = allChecks().map(({ name, meaning }) => `| ${name} | ${meaning} |`);
  expect(read("check", "README.md")).toContain(rows.join("\n"));
});

test("the example of a workload is code of the file that it names", () => {
  const [, source = "missing"] = codeBlocks(read("README.md"));
  expect(read("generate", "workload", "register.ts")).toContain(source);
});

test.each(["README.md", "check/README.md", "regression/README.md"])(
  "every link of scenarios/%s leads to a file",
  (page) => {
    const links = [...read(page).matchAll(/\]\(([^)#]+)\)/g)].map((found) => found[1] ?? "");
    expect(links.filter((link) => !existsSync(join(root, "scenarios", dirname(page), link)))).toEqual([]);
  },
);
