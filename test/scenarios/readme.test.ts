import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { allChecks } from "../../scenarios/check/all.ts";
import { printedBy } from "../kit/printed.ts";
import { run } from "../kit/run-command.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { root } from "../tidy/sources.ts";

const read = (...path: string[]): string => readFileSync(join(root, "scenarios", ...path), "utf8");
const codeBlocks = (page: string): string[] => [...page.matchAll(/```ts\n(.*?)```/gs)].map((found) => found[1] ?? "");

test("the page on checks describes every check with the sentence that the program prints", () => {
  const rows = allChecks().map(({ name, meaning }) => `| ${name} | ${meaning} |`);
  expect(read("check", "README.md")).toContain(rows.join("\n"));
});

test("the first example of the page on checks finds its violation, and writes a page", async () => {
  const [, history = "", file = "", command = ""] =
    /^\$ printf '(.*)' >(\S+)\n\$ npx faultline (.*?) +#/m.exec(read("check", "README.md")) ?? [];
  const folder = temporaryFolder({ [file]: history.replaceAll("\\n", "\n") });
  const words = command.split(" ").map((word) => (word.includes(".") ? join(folder, word) : word));
  const { code, stdout, stderr } = await printedBy(() => run(words));
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining("violated")]);
  expect(existsSync(join(folder, "page.html"))).toBe(true);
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
