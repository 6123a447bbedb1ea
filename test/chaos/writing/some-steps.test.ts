/*
 * A share of every-step.long.test.ts: one command for each of the two mechanisms that write files.
 */

import { join } from "node:path";
import { afterAll, beforeAll, describe, test } from "vitest";
import type { RealCluster } from "../../kit/real-members.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNoFuse } from "../drill/disk/why.ts";
import { restoring, startSource } from "./data-commands.ts";
import { atFileSteps, fileFaults } from "./file-steps.ts";
import { reporting } from "./report-commands.ts";

let source: RealCluster;
beforeAll(async () => {
  source = await startSource();
});
afterAll(() => source.close());

describe.each(fileFaults)("%s", (fault) => {
  test("during a restore leaves no directory on which a member serves an empty store", async ({ skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    await atFileSteps(fault, restoring(source, ["--wal-dir=log"]), 12);
  });

  test("while a page is written leaves the earlier page", async ({ skip }) => {
    skip(whyNoFuse !== undefined, whyNoFuse);
    const args = ["etcdutl", "inspect", "space", join(source.directory, "snapshot.db"), "--html=page.html"];
    await atFileSteps(fault, reporting(temporaryFolder({ "page.html": "<html></html>" }), args), 1);
  });
});
