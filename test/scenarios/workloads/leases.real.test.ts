/*
 * Whole simulated runs of the lock in sim/examples/lease, and of the same lock as a core.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { manualPage } from "../../kit/readme-commands.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { core, example, faultline, lateWrite } from "./lease-runs.ts";

test("the manual shows the model of the example", () => {
  const shown =
    /^```ts\n(model: \{\n.*?)^```/ms.exec(
      manualPage("store-files.md", "Leases and other choices of the server"),
    )?.[1] ?? expect.unreachable();
  expect(readFileSync(example, "utf8").replaceAll(/^ {2}/gm, "")).toContain(shown);
});

test("a write after its lease is found and shrunk, its plan replays, and its history can be checked again", () => {
  const cwd = temporaryFolder();
  const found = faultline(cwd, "sim", "--search-runs", "30", "--no-keep-going", "--target", core);
  expect(found).toMatchObject({ status: 1, text: expect.stringMatching(lateWrite) });
  const [shrunk = ""] = globSync("out/*/shrunk.json", { cwd });
  expect(readFileSync(join(cwd, shrunk), "utf8")).toMatch(/"from": ?\{\s*"name": ?"acquire"/);
  expect(faultline(cwd, "replay", shrunk)).toMatchObject({ status: 1, text: expect.stringMatching(lateWrite) });
  const [history = ""] = globSync(join(shrunk, "../history.jsonl*"), { cwd });
  expect(faultline(cwd, "check", history, "--model", example).text).toMatch(lateWrite);
});
