/*
 * A guided search of all scopes must not report any of the changes in legal/.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { bugsFolder, type PlantedBug, readBugs } from "./command/planted-bugs.ts";
import { PlantedCopy } from "./command/planted-copy.ts";

const changes = readBugs(join(bugsFolder, "legal"));
const planOf = ({ name }: PlantedBug): string => join(bugsFolder, "legal", `${name}.json`);

test.each(changes)("a search does not report $name", async (change) => {
  const args = ["--search-runs", "3500", "--jobs", "1", "--out", temporaryFolder()];
  const { code, errors } = await PlantedCopy.using(change, "sim/cli/sim-command.ts", (copy) =>
    copy.run(args, 280_000, () => {}),
  );
  expect(code, errors).toBe(0);
});

test.each(changes.filter((it) => existsSync(planOf(it))))("the kept plan of $name holds", async (change) => {
  const { code, errors } = await PlantedCopy.using(change, "sim/cli/replay-command.ts", (copy) =>
    copy.run([planOf(change), "--out", temporaryFolder()], 280_000, () => {}),
  );
  expect(code, errors).toBe(0);
});
