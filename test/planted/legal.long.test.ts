/*
 * A guided search of all scopes must not report any of the changes in legal/.
 */
import { globSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { bugsFolder, readBugs } from "./command/planted-bugs.ts";
import { PlantedCopy } from "./command/planted-copy.ts";

const folder = join(bugsFolder, "legal");
const changes = readBugs(folder);
const keptPlans = changes.flatMap((change) =>
  globSync(`${change.name}{,.*}.json`, { cwd: folder }).map((file) => ({ change, file })),
);

test.each(changes)("a search does not report $name", async (change) => {
  const args = ["--search-runs", "3500", "--jobs", "1", "--out", temporaryFolder()];
  const { code, errors } = await PlantedCopy.using(change, "sim/cli/sim-command.ts", (copy) =>
    copy.run(args, 280_000, () => {}),
  );
  expect(code, errors).toBe(0);
});

test.each(keptPlans)("the kept plan $file holds", async ({ change, file }) => {
  const { code, errors } = await PlantedCopy.using(change, "sim/cli/replay-command.ts", (copy) =>
    copy.run([join(folder, file), "--out", temporaryFolder()], 280_000, () => {}),
  );
  expect(code, errors).toBe(0);
});
