/*
 * The lock of sim/examples/lease in each world: a search finds its bug, and its correct mode holds.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { core, example, faultline, lateWrite } from "./lease-runs.ts";

const run = (...words: string[]) => faultline(temporaryFolder(), ...words);
const holds = { status: 0, text: expect.stringMatching(/^checked .*\bmodel\b/m) };

test("a search of the example finds the write after a lease", () => {
  const found = run("sim", "--search-runs", "30", "--no-keep-going", "--no-shrink", "--target", example);
  expect(found).toMatchObject({ status: 1, text: expect.stringMatching(lateWrite) });
});

test.each([
  ["example", example, "30"],
  ["core", core, "100"],
])("the correct %s holds in a search", (_, target, runs) => {
  expect(run("sim", "--search-runs", runs, "--target", `${target}:restart=revokes`)).toMatchObject(holds);
});

test("the correct example holds in a drill", () => {
  expect(run("drill", "rolling-restart", "--target", `${example}:restart=revokes`)).toMatchObject(holds);
});

test("a server that does not sync its files ends at its start, and the advice names the sync", () => {
  const folder = temporaryFolder();
  cpSync(dirname(example), folder, { recursive: true });
  const server = join(folder, "server.ts");
  writeFileSync(
    server,
    `${readFileSync(server, "utf8").replace("flush: true", "flush: false")}\nload("m0");\nload("m1");\n`,
  );
  const { text } = faultline(
    folder,
    "sim",
    "--search-runs",
    "6",
    "--no-shrink",
    "--target",
    "./lock.ts:restart=revokes",
  );
  expect(text.replaceAll(/\s+/g, " ")).toContain(
    "after a power loss has changed its files; sync each new file before its rename",
  );
});
