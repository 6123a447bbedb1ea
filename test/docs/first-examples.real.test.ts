/*
 * Runs the first examples of the manual's pages, as a reader types them. The slow ones are long tests.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { expectFirstExampleToWork, expectToWork, firstExampleOf, manualPage } from "../kit/readme-commands.ts";
import { raftKvFolder } from "../real-bugs/raft-kv-mistakes.ts";

test.each(["seeds.md", "ci.md"])("the first example of %s works", (page) => expectFirstExampleToWork(page));

test("the first example of histories.md finds its violation, and writes a page", () =>
  expectToWork([...firstExampleOf("histories.md").commands, { text: "grep -q violated page.html", output: [] }]));

test("the first example of failures.md prints the lines that the page explains", async () => {
  const { commands, files } = firstExampleOf("failures.md");
  const shown = /^```text\n(.*?)\n```/ms.exec(manualPage("failures.md"))?.slice(1) ?? [];
  expect(shown).toHaveLength(1);
  await expectToWork(
    commands.map((command) => ({ ...command, output: shown })),
    {},
    files,
  );
});

test("the assertion of replicated-servers.md is that of the Go example, which test:example runs", () => {
  const shown = /^```go\n(.*?)^```/ms.exec(manualPage("replicated-servers.md"))?.[1];
  expect(shown).toMatch(/^assert\.Always/);
  expect(readFileSync(join(raftKvFolder, "main.go"), "utf8").replaceAll("\t", "")).toContain(shown);
});
