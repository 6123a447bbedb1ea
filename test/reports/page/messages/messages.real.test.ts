/*
 * The messages of a user's nodes in the reports of real failures: the steps, the page in Chromium, and --trace.
 */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { at, scenario } from "../../../../index.ts";
import { runScenario } from "../../../../sim.ts";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

const executablePath = programNamed("chromium");
const hasNoBrowser = process.env["CI"] !== "true" && executablePath === undefined;
const secret = "s3cr3t-Zq8xW4vN7pLm";

function faultline(...words: string[]): string {
  const env = { ...process.env, FAULTLINE_SECRET_TOKEN: secret };
  const { stdout, stderr } = spawnSync(process.execPath, [builtProgram, ...words], { encoding: "utf8", env });
  return stdout + stderr;
}

/** Cuts off that node until the end. */
async function failureOf(target: string, voters: number, node: "n2" | "leader") {
  const cut = scenario({ name: "cut", cluster: { voters }, durationMs: 3_000, faults: [at(200).isolate(node)] });
  const [run] = await runScenario(cut, { target, out: temporaryFolder(), seeds: [1] });
  const { failure = "", report = "", digest } = run ?? expect.unreachable();
  return { failure, report, digest, directory: dirname(report) };
}

const ofSockets = () => failureOf(`${join(import.meta.dirname, "store.mjs")}:token=${secret}`, 2, "n2");

test("the steps and the trace of a server have its WebSocket messages as text, and no file has its secret", async () => {
  const { failure, directory, digest } = await ofSockets();
  expect(failure).toMatch(/n1 to n2: copy key:k\d+ value:v\d+ token:"\*\*\*" \(lost\)/);
  const trace = faultline("replay", join(directory, "plan.json"), "--trace", "--verbose", "--out", temporaryFolder());
  expect(trace).toMatch(/ ms client→n1 PUT \/k\d+ \| v\d+\n/);
  // The client of a WebSocket masks its frames.
  expect(trace).toMatch(/ ms n2→n1 \{"type":"copied","key":"k\d+","value":"v\d+","token":"\*\*\*"\}\n/);
  expect(trace).toMatch(/ ms n1→n2 \{"type":"beat","at":\d+\} \(has not arrived\)\n/);
  expect(trace).not.toMatch(/keep-alive|\\r\\n/i);
  expect(trace).toContain(digest);
  const files = globSync("**/*.*", { cwd: directory }).map((file) => readFileSync(join(directory, file), "utf8"));
  expect([failure, trace, ...files].filter((text) => text.includes(secret))).toEqual([]);
});

test("`faultline report` writes the same page from the stored run", async () => {
  const { report, directory } = await ofSockets();
  const before = readFileSync(report, "utf8");
  expect(before).toContain("copy key:");
  expect(faultline("report", directory)).toContain("report.html");
  expect(readFileSync(report, "utf8").split("\n")).toEqual(before.split("\n"));
});

test.skipIf(hasNoBrowser)("the diagram of a chatty Raft has a few readable arrows (Debian: chromium)", async () => {
  const { failure, report } = await failureOf(
    join(import.meta.dirname, "../../../planted/ts-raft/core.mts:bug=read"),
    3,
    "leader",
  );
  expect(failure).toMatch(/n\d to n\d: append from:\d term:2 .*\(lost/);
  const browser = await chromium.launch({ executablePath: executablePath ?? "chromium", timeout: 0 });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1_300, height: 900 } });
  await page.goto(pathToFileURL(report).href);
  const rows = await page.locator(".picture .wide .row:is(.receive, .lose, .send)").evaluateAll((groups) =>
    groups.map((group) => ({
      isLost: group.classList.contains("lose"),
      whole: group.querySelector("title")?.textContent,
      label: [...group.querySelectorAll(".label")].map((line) => line.textContent).join(" "),
      boxes: [...group.querySelectorAll(".label")].map((line) => line.getBoundingClientRect().toJSON()),
    })),
  );
  expect(rows.length).toBeLessThanOrEqual(14);
  // The old leader never hears of term 2, while the new one replicates a write.
  expect(rows).toEqual(
    expect.arrayContaining([
      expect.objectContaining({
        isLost: true,
        label: expect.stringMatching(/^append from:\d term:2 .* \+\d+ like it$/),
        whole: expect.stringMatching(/^n\d→n\d \{ type: 'append', .* \} \(lost, and \d+ like it\)$/),
      }),
      expect.objectContaining({ isLost: false, label: expect.stringMatching(/^append .*term:2 .*value:v\d+/) }),
    ]),
  );
  // The two copies of a broadcast share a label.
  expect(rows.filter(({ label }) => label === "")).not.toEqual([]);
  const numbers = (await page.locator(".picture .wide text.step").allTextContents()).map(Number);
  expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  const figure = (await page.locator(".picture .wide").boundingBox()) ?? expect.unreachable();
  const boxes = rows.flatMap((row) => row.boxes);
  expect(boxes.filter(({ left, right }) => left < figure.x || right > figure.x + figure.width)).toEqual([]);
  expect(boxes.filter(({ top, height }, line) => top + height / 2 < (boxes[line - 1]?.bottom ?? 0))).toEqual([]);
});
