/*
 * Follows docs/servers.md: its files, its search, its repair, and its second search. The example of replay.md
 * runs on the failure of the first search.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { builtProgram } from "../kit/build.ts";
import { expectToWork, firstExampleOf, manualPage } from "../kit/readme-commands.ts";
import { temporaryFolder } from "../kit/temporary-folder.ts";

const guide = manualPage("servers.md");
const blocksOf = (language: string): string[] =>
  [...guide.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, "gms"))].map(([, code = ""]) => code);

test("the guide leads from a finding to its repair", { timeout: 900_000 }, async () => {
  const [[server = "", repair = ""], [file = ""]] = [blocksOf("python"), blocksOf("ts")];
  const [first = "", second = ""] = [...guide.matchAll(/^\$ npx faultline (sim .*)$/gm)].map(([, words]) => words);
  const cwd = temporaryFolder({ "server.py": server, "kv.ts": file });
  const faultline = (words: string) =>
    spawnSync(process.execPath, [builtProgram, ...words.split(" ")], { cwd, encoding: "utf8" });

  const found = faultline(first);
  expect([found.status, found.stdout]).toEqual([
    1,
    expect.stringMatching(/cause +signature: (?:durable: lost-write|linearizable: stale-read) after a power loss/),
  ]);
  expect(found.stdout).toMatch(/the rename of .* undone, because \/data was not synced/);

  await expectToWork([
    { text: `cd ${cwd}`, output: [] },
    ...firstExampleOf("replay.md", "Look inside a node").commands,
  ]);

  const repaired = server
    .replace("class ", `${repair}\nclass `)
    .replace(/^( +)os\.rename.*\n/m, "$&$1sync_directory()\n")
    .replace(/^HTTPServer/m, "sync_directory()\n$&");
  writeFileSync(join(cwd, "server.py"), repaired);
  const replay = /faultline (replay \S+shrunk\.json)/.exec(found.stdout)?.[1] ?? expect.unreachable(found.stdout);
  for (const { status, stderr } of [faultline(replay), faultline(second)]) expect(status, stderr).toBe(0);
});
