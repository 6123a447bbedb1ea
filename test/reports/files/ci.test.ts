import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { judgeCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { tellCi } from "../../../reports/files/ci.ts";
import { summaryOf } from "../../../reports/files/run-directory.ts";
import { syntheticRun } from "../synthetic.ts";

const text = 'the put of "<b>100%</b>```" is missing';
const violations = [{ rule: "lost-write", text, calls: [], watches: [] }];
const checks = [{ name: "durable", verdict: "violated", detail: text, judged: 1, violations }] as const;
const summary = { ...summaryOf(syntheticRun({ operations: 20 })), verdict: "violated", checks } as const;
const runs = [1, 2].map((seed) => ({ summary: { ...summary, seed, repeat: `again ${seed}` }, directory: undefined }));

const unlisted = [{ scenario: "steady", runs: 3, operations: 0, wallMs: 0 }];

function tell(variables: (folder: string) => NodeJS.ProcessEnv) {
  const folder = mkdtempSync(join(tmpdir(), "faultline-ci-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  tellCi(folder, judgeCampaign({ runs, unlisted, missingShards: { numbers: [2], count: 2 } }), variables(folder));
  const printed = write.mock.calls.map(([line]) => String(line));
  write.mockRestore();
  return { printed, files: readdirSync(folder), read: (name: string) => readFileSync(join(folder, name), "utf8") };
}

test("GitHub gets one annotation and one section for a cause, in which a key is no markup", () => {
  const { printed, read } = tell((folder) => ({ GITHUB_ACTIONS: "true", GITHUB_STEP_SUMMARY: join(folder, "job") }));
  expect(printed).toEqual([
    '::error title=lost write in 2 runs::the put of "<b>100%25</b>```" is missing%0Arepeat: again 1\n',
    "::error title=campaign not passed::shard 2 of 2 is missing\n",
  ]);
  expect(read("job").match(/^#.*/gm)).toEqual(["## Faultline: 3 of 5 runs hold", "### lost write in 2 runs"]);
  expect(read("job")).toContain("\\<b\\>100");
  expect(read("job")).toContain("````\nfailure  lost write\n         violates");
});

test("GitLab gets one finding for a cause", () => {
  const { read } = tell(() => ({ GITLAB_CI: "true" }));
  expect(JSON.parse(read("code-quality.json"))).toMatchObject([
    { description: `lost write in 2 runs: ${text}; repeat: again 1`, location: { path: ".gitlab-ci.yml" } },
  ]);
});

test("outside CI nothing is written, and a summary that cannot be written gives a warning", () => {
  expect(tell(() => ({}))).toMatchObject({ printed: [], files: [] });
  expect(tell((folder) => ({ GITHUB_STEP_SUMMARY: folder })).printed).toEqual([expect.stringContaining("EISDIR")]);
});
