/*
 * Runs the short commands of the project's README. readme.long.test.ts runs the others.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { expectToWork, shells } from "../kit/readme-commands.ts";
import { root } from "../tidy/sources.ts";

const ofNpm = shells.filter(({ typed }) => typed.startsWith("npm "));
const short = shells.filter((shell) => !ofNpm.includes(shell));

test("the README shows commands of every kind", () => {
  expect([ofNpm, short]).not.toContainEqual([]);
});

// Running them here would start this test again; CI runs them on a clean clone.
test.for(ofNpm)("$typed names a script of the package", ({ typed }) => {
  const known = ["install", ...Object.keys(JSON.parse(readFileSync(join(root, "package.json"), "utf8")).scripts)];
  for (const part of typed.split(/ && |; /)) expect(known).toContain(part.replace(/^npm (?:run )?/, ""));
});

for (const { typed, commands } of short) test(`works as typed: ${typed}`, () => expectToWork(commands));
