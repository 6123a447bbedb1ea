import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { judgeCampaign } from "../../reports/explain/campaign.ts";
import { writeCampaign } from "../../reports/files/campaign.ts";
import { summaryOf } from "../../reports/files/run-directory.ts";
import { syntheticRun } from "./synthetic.ts";

test("the page of a campaign links to the runs that were kept, and the JUnit file has all runs", () => {
  const parent = mkdtempSync(join(tmpdir(), "faultline-campaign-"));
  const out = join(parent, "out");
  try {
    const summary = summaryOf(syntheticRun({ operations: 20 }));
    const runs = [
      { summary, directory: join(out, "kept-42") },
      { summary: { ...summary, seed: 43 }, directory: undefined },
    ];
    expect(writeCampaign(`${out}/`, judgeCampaign({ runs }))).toBe(join(out, "overview.html"));
    const page = readFileSync(join(out, "overview.html"), "utf8");
    expect([...page.matchAll(/<a href="([^"]*)"/g)].map((link) => link[1])).toEqual([
      "kept-42/report.html",
      "kept-42/report.html",
      "kept-42/report.html",
    ]);
    expect(readFileSync(join(out, "junit.xml"), "utf8").match(/<testsuite /g)).toHaveLength(2);
  } finally {
    rmSync(parent, { recursive: true });
  }
});
