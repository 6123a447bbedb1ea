/*
 * The pages in headless Chromium: the simulator that they carry gives Node's digests, and a reader can edit a plan
 * and find a call.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import type { Timeline } from "../../../reports/explain/history/timeline.ts";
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

  describe("the page of a stale read, whose picture has no trace", () => {
    let out: string;
    let file: string;
    beforeAll(async () => {
      out = mkdtempSync(join(tmpdir(), "faultline-test-"));
      const { stdout } = await faultline("sim", "lease-reads-clocks-apart", "--seed", "23", "--json", "--out", out);
      file = join(JSON.parse(stdout).run, "report.html");
    });
    afterAll(() => rmSync(out, { recursive: true, force: true }));

    const textOf = (page: Page, selector: string) => expect.poll(() => page.locator(selector).textContent());
    const drawn = (page: Page) => page.evaluate("new Promise(requestAnimationFrame)");
    async function pictureOf(page: Page): Promise<unknown> {
      await page.locator("[data-ready]").waitFor();
      await drawn(page);
      return page.evaluate("document.getElementById('lanes').toDataURL()");
    }
    async function openTimeline(): Promise<Page> {
      const page = await open(file);
      await page.locator("[data-ready]").waitFor();
      return page;
    }

    test("the replay opens at the stale read, and each row leads to its event and keeps an edit", async () => {
      const page = await open(file);
      await statusOf(page);
      const rows = await page.locator("main > .picture .wide .row:is(.fault, .state, .evidence)").all();
      const current = page.locator("#recent .row.current");
      /** The picture has its own words for a fault, so only its nodes and its time are compared. */
      const gistOf = async (row: Locator): Promise<string> => {
        const text = (await row.locator("title").textContent()) ?? "";
        const isFault = (await row.getAttribute("class"))?.includes("fault");
        return `${await row.getAttribute("data-at")} ${isFault ? text.match(/\bn\d/)?.[0] : text}`;
      };
      expect(await page.locator("#current").textContent()).toMatch(/ n2 → client \d+: "k00" = /);
      expect(await gistOf(current)).toBe(await gistOf(page.locator("main > .picture .wide .evidence.reply").last()));
      expect(rows.length).toBeGreaterThan(5);
      for (const row of rows) {
        await row.dispatchEvent("click");
        expect(await gistOf(current)).toBe(await gistOf(row));
      }

      await page.locator("#parts .fault button").last().click();
      const edited = await page.locator("#replay-status.edited").textContent();
      const fault = page.locator("main > .picture .wide .row.fault").first();
      await fault.click();
      expect(await statusOf(page)).toBe(edited);
      expect(await gistOf(current)).toBe(await gistOf(fault));
    });

    test("the table of faults tells each rate of a clock from its repair, and a page has one count of events", async () => {
      const page = await open(file);
      const rates = await page.locator("#faults ~ * tr", { hasText: "its clock runs" }).allTextContents();
      expect(
        new Set(rates.map((text) => /runs (?:[\d.]+ % )?(faster|slower|at its normal speed)/.exec(text)?.[1])),
      ).toEqual(new Set(["faster", "slower", "at its normal speed"]));
      expect(await page.locator("#faults + p").textContent()).toContain("also lists repairs");
      await statusOf(page);
      expect(await page.locator("#current").textContent()).toMatch(/^event [\d,]+ of [\d,]+/);
      expect(await page.locator(".facts dt").allTextContents()).not.toContain("events");
    });

    test("Enter leads to the calls that the search finds, also to one in a hidden row", async () => {
      const page = await openTimeline();
      const search = page.locator("#search");
      await search.fill("call 30");
      await search.press("Enter");
      await textOf(page, "#picked").toMatch(/^call 30: /);
      await textOf(page, "#search-count").toBe("1 of 1 call found");
      await page.locator("#only-evidence").check();
      await page.locator("#zoom-all").click();
      await search.fill("put");
      for (const [key, count] of [
        ["Enter", /^1 of /],
        ["Enter", /^2 of /],
        ["Shift+Enter", /^1 of /],
        ["Shift+Enter", /^(\d+) of \1 calls/],
      ] as const) {
        await search.press(key);
        await textOf(page, "#search-count").toMatch(count);
        await textOf(page, "#picked").toMatch(/^call \d+: put/);
      }
      expect(await page.locator("#only-evidence").isChecked()).toBe(false);
    });

    test.each([30, 569])("call %i and its details are in a low window together", async (id) => {
      const page = await openTimeline();
      await page.setViewportSize({ width: 1000, height: 400 });
      await page.evaluate(`location.hash = "call-${id}"`);
      await textOf(page, "#picked").toContain(`call ${id}: `);
      const [lanes, details] = [
        await page.locator("#lanes").boundingBox(),
        await page.locator("#picked").boundingBox(),
      ];
      if (!lanes || !details) expect.fail("the timeline is not drawn");
      expect(lanes.height).toBeGreaterThan(400);
      expect(details.y + details.height).toBeLessThanOrEqual(401);
      // The call is in the middle of the time axis, so the pointer meets it in one of the visible rows.
      const tips = new Set<string | null>();
      for (let y = 75; y < details.y; y += 8) {
        await page.mouse.move(lanes.x + (150 + lanes.width - 14) / 2, y);
        tips.add(await page.locator("#tip").textContent());
      }
      expect([...tips]).toContainEqual(expect.stringContaining(`call ${id}: `));
    });

    test("Back restores the controls and the picture, after a link and after another page", async () => {
      const page = await openTimeline();
      const first = await pictureOf(page);
      await page.locator("#search").fill("call 30");
      await page.locator("#search").press("Enter");
      await page.locator("#only-evidence").check();
      const chosen = await pictureOf(page);
      expect(chosen).not.toBe(first);
      const expectChosen = async (): Promise<void> => {
        await expect.poll(async () => (await pictureOf(page)) === chosen).toBe(true);
        expect(await page.locator("#search").inputValue()).toBe("call 30");
        expect(await page.locator("#only-evidence").isChecked()).toBe(true);
        await textOf(page, "#picked").toMatch(/^call 30: /);
      };
      await page.locator('a[href="#call-569"]').first().dispatchEvent("click");
      await textOf(page, "#picked").toMatch(/^call 569: /);
      await page.goBack();
      await expectChosen();
      await page.goto("about:blank");
      await page.goBack();
      await expectChosen();
    });
  });

  test("a node of a server without a leader has no role after its pause", async () => {
    const target = join(import.meta.dirname, "../../sim/node/in-process/courier.mjs");
    const out = temporaryFolder({
      "pause.ts": `import { at, scenario } from "faultline";
        export default scenario({ name: "pause", durationMs: 1000, faults: [at(200).pause("n2"), at(400).resume("n2")] });`,
    });
    const words = ["--from", join(out, "pause.ts"), "--target", `${target}:mode=correct`, "--seed", "1", "--json"];
    const { stdout } = await faultline("sim", ...words, "--out", join(out, "runs"));
    const page = await open(join(JSON.parse(stdout).run, "report.html"));
    await page.locator("[data-ready]").waitFor();
    const packed = (await page.locator("#lanes-data").textContent()) ?? "";
    const { members }: Timeline = JSON.parse(gunzipSync(Buffer.from(packed, "base64")).toString());
    expect(members[1]?.spans.map(({ state }) => state)).toEqual(["unseen", "paused", "unseen"]);
    expect(await page.locator(".legend").last().textContent()).not.toMatch(/leader|follower/);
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

  async function openViolated(lines: readonly string[]): Promise<Page> {
    const folder = temporaryFolder({ history: `${lines.join("\n")}\n` });
    const file = join(folder, "page.html");
    expect((await faultline("check", join(folder, "history"), "--report", file)).code).toBe(1);
    return open(file);
  }

  test("the picture of a long Jepsen history has the active faults, also an old one", async () => {
    const event = (ms: number, process: number | string, type: string, f: string, value: number | string) =>
      `{:process ${process}, :type :${type}, :f :${f}, :value ${value}, :time ${ms * 1e6}}`;
    const nemesis = (ms: number, f: string) => ["nil", ms].map((value) => event(ms, ":nemesis", "info", f, value));
    const lines = Array.from({ length: 10_000 }, (_, round) => {
      const ms = 6 * round;
      return [
        ...(ms === 600 ? nemesis(ms, "start-clock") : []),
        ...(ms % 3_000 === 1_500 ? nemesis(ms, ms % 6_000 === 1_500 ? "stop" : "start") : []),
        ...["invoke", "ok"].map((type, at) => event(ms + at, 0, type, "write", round)),
        event(ms + 3, 1, "invoke", "read", "nil"),
        event(ms + 4, 1, "ok", "read", ms === 42_000 ? round - 1 : round),
      ];
    });
    const page = await openViolated(lines.flat());
    const active = ["start-clock 600", "start 40500"].map((it) => `nemesis: :${it}`);
    expect(await page.locator(".picture .wide .row.fault title").allTextContents()).toEqual(active);
    expect(await page.locator(".story .fault").allTextContents()).toEqual(
      active.map((text) => expect.stringContaining(text)),
    );
  });

  test.each([
    [99, "it found 99, but the register has the value 2; no call had written the value that it found"],
    [1, "it found 1, but the register has the value 2"],
  ])("only the wrong read of %i has a cross, and no correct read that overlaps it", async (value, reason) => {
    const write = (written: number) => [`0 :invoke :write ${written}`, `0 :ok :write ${written}`];
    const page = await openViolated([
      ...[1, 2].flatMap(write),
      ...[1, 2, 3].map((process) => `${process} :invoke :read nil`),
      `2 :ok :read ${value}`,
      ...write(3),
      ...[1, 3].map((process) => `${process} :ok :read 3`),
    ]);
    expect(await page.locator(".rejected li").allTextContents()).toEqual([`read → ${value} (line 6) ${reason}`]);
    expect(await page.locator("aside details li", { hasText: "read → 3" }).count()).toBe(2);
  });

  const staleReads = {
    jepsen: (older: string, newer: string) => [
      ...[older, newer].flatMap((value) => [`0 :invoke :write "${value}"`, `0 :ok :write "${value}"`]),
      "1 :invoke :read nil",
      `1 :ok :read "${older}"`,
    ],
    "kv-jsonl": (older: string, newer: string) =>
      [
        { type: "meta", format: 1 },
        ...[
          { op: "put", value: older },
          { op: "put", value: newer },
          { op: "get", out: older },
        ].map((fields, id) => ({
          ...{ id, client: 1, key: "k", status: "ok", call: 2 * id, ret: 2 * id + 1 },
          ...fields,
        })),
      ].map((line) => JSON.stringify(line)),
  };

  test.each(Object.entries(staleReads))(
    "long values that differ at their end look different: %s",
    async (_, linesOf) => {
      const page = await openViolated(linesOf(`${"x".repeat(300)}a`, `${"x".repeat(300)}b`));
      // Each of these places has both values.
      for (const place of [".sentence", ".story", "ol.order", ".picture .wide", ".violation table"]) {
        const texts = await page.locator(place === ".picture .wide" ? `${place} .label` : place).allTextContents();
        const ends = texts.join(" ").match(/x[ab]"|#[\da-f]{4}/g);
        expect(new Set(ends).size, place).toBe(2);
      }
    },
  );
});
