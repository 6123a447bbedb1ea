/*
 * A guided search of all scopes must not report any of the changes in legal/.
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { bugsFolder, readBugs } from "./command/planted-bugs.ts";
import { PlantedCopy } from "./command/planted-copy.ts";

test.each(readBugs(join(bugsFolder, "legal")))("a search does not report $name", async (change) => {
  const args = ["--search-runs", "3500", "--jobs", "1", "--out", temporaryFolder()];
  const { code, errors } = await PlantedCopy.using(change, "sim/commands/sim-command.ts", (copy) =>
    copy.run(args, 280_000, () => {}),
  );
  expect(code, errors).toBe(0);
});
