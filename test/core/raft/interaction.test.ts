/*
 * Runs the interaction files in testdata/. Each begins with the rule that it protects. interaction-runner.ts lists the
 * commands. FAULTLINE_REWRITE=1 records the outputs again.
 */
import { describe, test } from "vitest";
import { dataFilesIn, runDataFile } from "../../kit/datadriven.ts";
import { InteractionRunner } from "./interaction-runner.ts";

const folder = new URL("testdata/", import.meta.url).pathname;
const names = dataFilesIn(folder);

describe("interaction files", () => {
  for (const name of names) {
    test(name.replace(".txt", ""), () => {
      const runner = new InteractionRunner();
      runDataFile({ folder, name, execute: (command) => runner.execute(command) });
    });
  }
});
