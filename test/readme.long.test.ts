/*
 * Runs the drills and the replays of the project's README.
 */
import { join } from "node:path";
import { test } from "vitest";
import { expectToWork, shells, takesLong } from "./kit/readme-commands.ts";
import { buildMsMax, whyNoGo } from "./sim/guest/go.ts";
import { root } from "./tidy/sources.ts";

/** The replay of a bug must end with exit code 1. Its plan is in the checkout. */
const inAnyFolder = (command: string): string =>
  command.replace(/ replay (\S+)/, (_, plan) => ` replay ${join(root, plan)} && exit 9 || [ $? = 1 ]`);

for (const { typed, commands } of shells.filter((shell) => takesLong(shell.typed))) {
  test(`works as typed: ${typed}`, { timeout: buildMsMax }, async ({ skip }) => {
    const whyNot = typed.includes("replay") ? whyNoGo() : undefined;
    skip(whyNot !== undefined, whyNot);
    await expectToWork(commands.map(({ text, output }) => ({ text: inAnyFolder(text), output })));
  });
}

test("the command of npm start simulates and drills", () =>
  expectToWork([{ text: "npx faultline all --seeds 2", output: [] }]));
