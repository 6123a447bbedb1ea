/*
 * The first seeds of the storage model, and the proof that they find a bug that needs a rare layout of pages.
 */
import { expect, test } from "vitest";
import { waitMsMax } from "../../../kit/wait-until.ts";
import { readBugs } from "../../../planted/command/planted-bugs.ts";
import { PlantedCopy } from "../../../planted/command/planted-copy.ts";
import { checkSeeds } from "./model.ts";

const count = 60;

test(`the real log and backend agree with the model in ${count} seeds, which reach each rare situation`, async () => {
  const situations = await checkSeeds({ first: 1, count });
  expect(Object.entries(situations).filter(([, times]) => times === 0)).toEqual([]);
});

test("these seeds find a check that refuses an intact backend after a compaction", async () => {
  const [bug] = readBugs(import.meta.dirname);
  if (bug === undefined) throw new Error("the planted bug is missing");
  const { code, errors } = await PlantedCopy.using(bug, "test/chaos/member/storage/model.ts", (copy) =>
    copy.run(["1", `${count}`], waitMsMax, () => {}),
  );
  expect(errors).toContain("the file ends here");
  expect(code).toBe(1);
});
