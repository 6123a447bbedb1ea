/*
 * Unchanged storage engines under kills and power losses. The first run downloads and compiles them.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { buildMsMax, whyNoGo } from "./go.ts";

function simulate(engine: string, writes: "sync" | "no-sync") {
  const target = `${join(import.meta.dirname, "engines/engines.mjs")}:engine=${engine},writes=${writes}`;
  const flags = ["--seeds", "4", "--jobs", "1", "--shrink-s", "0", "--drills", "0", "--out", temporaryFolder()];
  return printedBy(() => run(["sim", ...flags, "--target", target]));
}

const engines = ["raft-boltdb", "raft-boltdb-v2", "pebble", "badger"];
const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, { timeout: buildMsMax }, () => {
  test.for(engines)("%s keeps the writes that it has synced", async (engine) => {
    const { code, stdout } = await simulate(engine, "sync");
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^holds +4 runs, in/m)]);
  });

  test.for(engines)("%s loses writes without a sync", async (engine) => {
    const { code, stdout } = await simulate(engine, "no-sync");
    expect([code, stdout]).toEqual([1, expect.stringMatching(/\d+ acknowledged writes were lost\n +violates durable/)]);
  });
});
