/*
 * Runs the first screen of the project's README.
 */
import { expect, test } from "vitest";
import { expectToWork, firstUses, shells } from "../kit/readme-commands.ts";

const typed = (text: string) => ({ text, output: [] });

test("the commands of the first table work as typed", () =>
  expectToWork([
    typed("npx faultline sim leader-killed --seed 1 --out out && cp out/leader-killed-1/history.jsonl ."),
    ...firstUses.map((command) => typed(`npx faultline ${command}`)),
  ]));

test("the command of npm start prints the lines that the README shows", async () => {
  const shown = shells.flatMap(({ commands }) => commands).find(({ text }) => text.endsWith("npm start"))?.output ?? [];
  expect(shown).not.toEqual([]);
  await expectToWork([
    typed("set -o pipefail; npx faultline all 2>&1 | tee result.txt"),
    ...shown.map((line) => typed(`grep -F '${line.replace(/ *…$/, "")}' result.txt`)),
  ]);
});
