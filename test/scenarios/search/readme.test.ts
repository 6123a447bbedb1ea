import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../tidy/sources.ts";

const read = (...path: string[]): string => readFileSync(join(root, "scenarios/search", ...path), "utf8");

test("the example of a workload is code of the file that it names", () => {
  const [, source = "missing"] = /```ts\n(.*?)```/s.exec(read("README.md")) ?? [];
  expect(read("generate", "workload", "register.ts")).toContain(source);
});
