import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { writeCampaign } from "../../../reports/files/campaign.ts";
import { explainedSummaryOf, RunDirectory, summaryOf, writeShrunk } from "../../../reports/files/run-directory.ts";
import { pageOf } from "../../../reports/page/page.ts";
import { focusedOn } from "../../../scenarios/verdict/signature/signatures.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { syntheticRun } from "../synthetic.ts";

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
    const suites = readFileSync(join(out, "junit.xml"), "utf8").matchAll(/<testsuite name="[^"]*(seed \d+|all runs)/g);
    expect([...suites].map((suite) => suite[1])).toEqual(["seed 42", "seed 43", "all runs"]);
  } finally {
    rmSync(parent, { recursive: true });
  }
});

test("the link of a cause leads to its section, also through a directory with # and % in its name", () => {
  const parent = temporaryFolder();
  const directory = join(parent, "job #7 100%", "run");
  const run = focusedOn(syntheticRun(), () => 0) ?? expect.unreachable("the synthetic run has a violation");
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "report.html"), pageOf(run));
  const page = writeCampaign(join(parent, "merged"), judgeCampaign({ runs: [{ summary: summaryOf(run), directory }] }));
  const [, href = ""] = /<a href="([^"]*)">open its report/.exec(readFileSync(page, "utf8")) ?? [];
  const link = new URL(href, pathToFileURL(page));
  expect(readFileSync(link, "utf8")).toContain(` id="${link.hash.slice(1)}"`);
});

test("the overview draws a shrunk run only for the cause that it explains", () => {
  const out = temporaryFolder();
  const directory = join(out, "run");
  const found = syntheticRun({ operations: 20, keyText: "large" });
  const shrunk = { ...syntheticRun({ operations: 20, keyText: "tiny" }), shrinking: { parts: 3, partsBefore: 20 } };
  const files = RunDirectory.create(directory, found.plan);
  files.writeHistory(found.history);
  files.writeVerdict(found, { shrunk });
  writeShrunk(directory, shrunk);
  const [explained, further] = [explainedSummaryOf(found, shrunk), summaryOf(found)].map((summary) => {
    const page = readFileSync(writeCampaign(out, judgeCampaign({ runs: [{ summary, directory }] })), "utf8");
    return /<figure.*?<\/figure>/s.exec(page)?.[0];
  });
  expect(explained).toContain("tiny");
  expect(further).toContain("large");
  expect(further).not.toContain("tiny");
});
