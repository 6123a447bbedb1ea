/*
 * Runs the drills and the searches of the project's README.
 */
import { test } from "vitest";
import { expectToWork, shells, takesLong } from "./kit/readme-commands.ts";
import { whyNotNative } from "./sim/native/native.ts";
import { root } from "./tidy/sources.ts";

/** The examples are in the checkout. */
const inAnyFolder = (command: string): string => command.replace(" ./sim/", ` ${root}/sim/`);

for (const { typed, commands } of shells.filter((shell) => takesLong(shell.typed))) {
  test(`works as typed: ${typed}`, async ({ skip }) => {
    const whyNot = typed.includes("--target") ? whyNotNative() : undefined;
    skip(whyNot !== undefined, whyNot);
    await expectToWork(commands.map((command) => ({ ...command, text: inAnyFolder(command.text) })));
  });
}

test("the command of npm start simulates and drills", () =>
  expectToWork([
    { text: "set -o pipefail; npx faultline all --seeds 2 2>&1 | tee result.txt", output: ["held     linearizable"] },
    { text: "grep -E '^drill +stale-snapshot-restored +holds +1 lostDisk' result.txt", output: [] },
  ]));
