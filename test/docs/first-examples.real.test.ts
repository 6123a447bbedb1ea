/*
 * Runs the first examples of the manual's pages, as a reader types them. The slow ones are long tests.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  commandsOf,
  expectFirstExampleToWork,
  expectToWork,
  firstExampleOf,
  manualPage,
} from "../kit/readme-commands.ts";
import { raftKvFolder } from "../real-bugs/raft-kv-mistakes.ts";

test("the first example of replay.md works", () => expectFirstExampleToWork("replay.md"));

test("the examples of ci.md write the workflow that the page shows, and merge two shards", async () => {
  const blocks = [...manualPage("ci.md").matchAll(/^```(?:console|yaml)\n(.*?)^```/gms)].map(([, text = ""]) => text);
  const [init = "", workflow = "", shards = ""] = blocks;
  await expectToWork(
    [...commandsOf(init), { text: "diff shown .github/workflows/*", output: [] }],
    {},
    { shown: workflow },
  );
  expect(shards).toContain("faultline merge");
  await expectToWork(commandsOf(shards));
});

test("the first example of histories.md finds its violation, and writes a page", () =>
  expectToWork([...firstExampleOf("histories.md").commands, { text: "grep -q violated page.html", output: [] }]));

test("the first example of verdicts.md prints the lines that the page explains", async () => {
  const { commands, files } = firstExampleOf("verdicts.md", "Read a failure");
  const shown = /^```text\n(.*?)\n```/ms.exec(manualPage("verdicts.md", "Read a failure"))?.slice(1) ?? [];
  expect(shown).toHaveLength(1);
  await expectToWork(
    commands.map((command) => ({ ...command, output: shown })),
    {},
    files,
  );
});

test("the assertion of servers.md is that of the Go example, which test:example runs", () => {
  const shown = /^```go\n(.*?)^```/ms.exec(manualPage("servers.md", "Assertions"))?.[1];
  expect(shown).toMatch(/^assert\.Always/);
  expect(readFileSync(join(raftKvFolder, "main.go"), "utf8").replaceAll("\t", "")).toContain(shown);
});
