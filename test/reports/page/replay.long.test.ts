/*
 * The pages in headless Chromium: the simulator that they carry gives Node's digests, and a reader can edit a plan.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { writeRun } from "../../../sim/cli/write-run-command.ts";
import { scopes } from "../../../sim/scopes/scopes.ts";
import { printedBy } from "../../kit/printed.ts";
import { run } from "../../kit/run-command.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";

const executablePath = programNamed("chromium");
const faultline = (...words: string[]) => printedBy(() => run(words));

describe.skipIf(process.env["CI"] !== "true" && executablePath === undefined)("in Chromium (Debian: chromium)", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: executablePath ?? "chromium", timeout: 0 });
  });
  afterAll(() => browser?.close());

  async function open(file: string): Promise<Page> {
    const page = await browser.newPage();
    page.setDefaultTimeout(0);
    const problems: string[] = [];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("request", (request) => /^(?:file|blob):/.test(request.url()) || problems.push(request.url()));
    onTestFinished(async () => {
      await page.close();
      expect(problems).toEqual([]);
    });
    await page.goto(pathToFileURL(file).href);
    return page;
  }

  /** Waits for the end of the replay. */
  const statusOf = (page: Page) => page.locator("#replay-status[class]:not(.running)").textContent();

  test.each([
    ["raft", ["--scope", "raft"]],
    ["store", ["--scope", "store"]],
    ["cluster", ["leader-killed"]],
  ])("the page of a %s run, in a folder with a space, replays it with Node's digest", async (scope, words) => {
    const out = join(temporaryFolder({}), "my runs");
    const { digest, run: directory } = JSON.parse(
      (await faultline("sim", ...words, "--seed", "3", "--json", "--out", out)).stdout,
    );
    const page = await open(join(directory, "report.html"));
    if (scope === "cluster") await page.getByRole("button", { name: "Replay the run" }).click();
    expect(await statusOf(page)).toContain(`the digests match (${digest})`);
    await page.locator("#cards .card").first().waitFor();
  });

  test("the filter of an overview hides the runs that hold", async () => {
    const out = temporaryFolder({});
    await faultline("sim", "leader-killed", "lease-reads-clocks-apart", "--seeds", "2", "--jobs", "1", "--out", out);
    const page = await open(join(out, "overview.html"));
    const verdicts = () => page.locator("#runs tbody td:first-child:visible").allTextContents();
    expect(await verdicts()).toEqual(["violated as expected", "holds"]);
    await page.getByLabel("only violated and unknown runs (1)").check();
    expect(await verdicts()).toEqual(["violated as expected"]);
  });

  test("an overview replays a run without a directory; a fault added by keyboard gives the same digest in Node", async () => {
    const out = temporaryFolder({});
    await faultline("sim", "leader-killed", "--seeds", "2", "--jobs", "1", "--out", out);
    expect(existsSync(join(out, "leader-killed-1"))).toBe(false);
    const page = await open(join(out, "overview.html"));
    await page.getByRole("button", { name: /^Open leader-killed/ }).click();
    const [, original] = /match \((\w+)\)/.exec((await statusOf(page)) ?? "") ?? [];
    expect(original).toBeDefined();

    await page.locator("#slider").press("ArrowRight");
    for (let stop = 0; stop < 3; stop++) await page.keyboard.press("Tab");
    await page.keyboard.press("Enter");
    const [, edited] = /digest (\w+)/.exec((await page.locator("#replay-status.edited").textContent()) ?? "") ?? [];
    expect(edited).not.toBe(original);
    const [download] = await Promise.all([page.waitForEvent("download"), page.locator("#save").click()]);
    const plan = join(out, "edited.json");
    await download.saveAs(plan);
    expect(JSON.parse((await faultline("replay", plan, "--json", "--out", out)).stdout).digest).toBe(edited);
  });

  test("keys with markup stay text in the replay, and its page fits 400 px", async () => {
    const plan = scopes.cluster.run(scopes.cluster.generate({ scenario: "steady", seed: 1 })).plan;
    const key = "</script><img src=x onerror=document.title=1>";
    const hostile = JSON.parse(JSON.stringify(plan).replaceAll('"k00"', JSON.stringify(key)));
    const path = temporaryFolder({});
    writeRun(path, scopes.cluster.run(hostile));
    const page = await open(join(path, "report.html"));
    await page.setViewportSize({ width: 400, height: 900 });
    await page.getByRole("button", { name: "Replay the run" }).click();
    await page.locator("[data-move=last]").click();
    await page.locator("#cards", { hasText: "<img src=x" }).waitFor();
    expect(await page.locator("img").count()).toBe(0);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(400);
  });

  test("the page of a Jepsen history shows the contradiction, and its values stay text", async () => {
    const value = '"<img src=x>"';
    const lines = [`0 :invoke :write ${value}`, `0 :ok :write ${value}`, "1 :invoke :read nil", "1 :ok :read nil"];
    const folder = temporaryFolder({ "history.txt": `${lines.join("\n")}\n` });
    const file = join(folder, "page.html");
    expect((await faultline("check", join(folder, "history.txt"), "--report", file)).code).toBe(1);
    expect(readFileSync(file, "utf8")).not.toContain("<img");
    const page = await open(file);
    expect(await page.locator(".story").textContent()).toContain("process 1: read → nil");
    expect(await page.locator("aside").textContent()).toContain("No next call fits");
  });
});
