import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { junitOf, junitOfCampaign } from "../../../reports/files/junit.ts";
import { readRun } from "../../../reports/files/read-run.ts";
import { RunDirectory, summaryOf } from "../../../reports/files/run-directory.ts";
import { escapeXml } from "../../../reports/host/html.ts";
import { quoteBytes } from "../../../scenarios/history/operation-text.ts";
import { syntheticRun } from "../synthetic.ts";

/** Throws unless elements are balanced, attributes quoted and texts escaped. */
function assertWellFormed(xml: string): void {
  const open: string[] = [];
  let rest = xml.replace(/^<\?xml [^?]*\?>\s*/, "");
  while (rest !== "") {
    const token =
      /^<\/([a-z]+)>|^<([a-z]+)((?:\s+[a-z]+="[^"<]*")*)\s*(\/?)>|^(?:[^<&]|&(?:amp|lt|gt|quot|#\d+);)+/.exec(rest);
    if (token === null) throw new Error(`malformed at: ${rest.slice(0, 60)}`);
    if (token[1] !== undefined) {
      if (open.pop() !== token[1]) throw new Error(`unbalanced </${token[1]}>`);
    } else if (token[2] !== undefined && token[4] === "") open.push(token[2]);
    rest = rest.slice(token[0].length);
  }
  if (open.length > 0) throw new Error(`never closed: ${open.join(", ")}`);
}

describe("JUnit", () => {
  test("the file is well-formed XML for every key that a client can write", () => {
    for (const keyText of ["plain", `]]></failure>"'<&>`, "\0\u0001\ud800\uffff", "line\nbreak\ttab"]) {
      assertWellFormed(junitOf([summaryOf(syntheticRun({ keyText }))]));
    }
  });

  test("a violated check is a failure and an unknown check is an error", () => {
    const xml = junitOf([summaryOf(syntheticRun())]);
    expect(xml).toContain('<testsuites name="faultline" tests="4" failures="1" errors="1">');
    expect(xml.match(/<failure /g)).toHaveLength(1);
    expect(xml.match(/<error /g)).toHaveLength(1);
    expect(xml).toContain("repeat: faultline sim leader-killed-during-writes --seed 42");
  });

  test("test cases have unique names, because GitLab shows only the first of several with the same name", () => {
    const run = summaryOf(syntheticRun());
    const xml = junitOf([run, { ...run, seed: 43 }, { ...run, target: "etcd" }]);
    const names = [...xml.matchAll(/<testcase (classname="[^"]*" name="[^"]*")/g)].map(([, name]) => name);
    expect(names).toHaveLength(12);
    expect(new Set(names).size).toBe(12);
  });

  test("runs that did not take place are an error", () => {
    const run = { ...summaryOf(syntheticRun()), checks: [], untested: [] };
    const xml = junitOfCampaign(judgeCampaign({ runs: [{ summary: run, directory: undefined }], planned: 3 }));
    assertWellFormed(xml);
    expect(xml).toContain('<testsuites name="faultline" tests="2" failures="0" errors="1">');
    expect(xml).toContain("2 of 3 runs did not take place");
  });

  test("escaping replaces only characters that XML cannot contain", () => {
    expect(escapeXml('a<b & "c"')).toBe("a&lt;b &amp; &quot;c&quot;");
    expect(escapeXml("\u0000\ud800😀")).toBe("\ufffd\ufffd😀");
  });

  test("other bytes than printable UTF-8 are escaped, and long keys are cut and show their length", () => {
    expect(quoteBytes('a"\\\x00\xff')).toBe('"a\\"\\\\\\x00\\xff"');
    expect(quoteBytes("x".repeat(100), 4)).toBe('"xxxx…" (100 bytes)');
  });
});

describe("a run directory", () => {
  test("a run is read as it was written; a damaged line of the history is left out and named", () => {
    const path = mkdtempSync(join(tmpdir(), "faultline-run-"));
    try {
      const run = syntheticRun();
      const directory = RunDirectory.create(path, run.plan);
      directory.writeHistory(run.history);
      directory.writeVerdict(run);
      expect(readRun(path)).toMatchObject({ run, missing: [] });
      const file = join(path, "history.jsonl");
      const text = readFileSync(file, "utf8");
      writeFileSync(file, `${text}{"type":"call","i`);
      expect(readRun(path).run.history).toHaveLength(run.history.length);
      writeFileSync(file, `{"type":"meta"\n${text}`);
      expect(readRun(path).missing).toEqual(["history.jsonl: line 1 is cut off or damaged, and left out."]);
    } finally {
      rmSync(path, { recursive: true });
    }
  });
});
