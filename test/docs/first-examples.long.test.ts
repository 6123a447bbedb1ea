/*
 * Runs the first examples of the manual's pages that start a real cluster or compile Go.
 */
import { test } from "vitest";
import { expectFirstExampleToWork, expectToWork, firstExampleOf } from "../kit/readme-commands.ts";
import { whyNoEtcdctl } from "../kit/real-members.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";

test("the first example of a scenario works", () => expectFirstExampleToWork("faults.md", "Write a scenario"));

test("the first example of a client in any language fails in its final check", async ({ skip }) => {
  const whyNot = whyNoEtcdctl();
  skip(whyNot !== undefined, whyNot);
  const { commands, files } = firstExampleOf("clients.md", "Any language");
  await expectToWork(
    commands.map((command) => ({ ...command, output: ["the command of --then ended with exit code 1"] })),
    {},
    files,
  );
});

test("the first example of a client in Go works", { timeout: buildMsMax }, async ({ skip }) => {
  const whyNot = whyNoGo();
  skip(whyNot !== undefined, whyNot);
  await expectFirstExampleToWork("clients.md", "Go");
});
