/*
 * Runs the first examples of the manual's pages that start a real cluster or compile Go.
 */
import { test } from "vitest";
import { expectFirstExampleToWork, expectToWork, firstExampleOf } from "../kit/readme-commands.ts";
import { whyNoEtcdctl } from "../kit/real-members.ts";
import { buildMsMax, whyNoGo } from "../sim/go/go.ts";

test("the first example of scenarios.md works", () => expectFirstExampleToWork("scenarios.md"));

test("the first example of other-clients.md fails in its final check", async ({ skip }) => {
  const whyNot = whyNoEtcdctl();
  skip(whyNot !== undefined, whyNot);
  const { commands, files } = firstExampleOf("other-clients.md");
  await expectToWork(
    commands.map((command) => ({ ...command, output: ["the command of --then ended with exit code 1"] })),
    {},
    files,
  );
});

test("the first example of go-clients.md works", { timeout: buildMsMax }, async ({ skip }) => {
  const whyNot = whyNoGo();
  skip(whyNot !== undefined, whyNot);
  await expectFirstExampleToWork("go-clients.md");
});
