/*
 * Report pages in Debian's Chromium: how large they are, how soon a page with 100,000 calls is drawn, and how soon the
 * replay of a cluster shows an event. The replayed plan has the size of a shrunk one.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { chromium } from "playwright-core";
import { pageOf } from "../../reports/page/page.ts";
import { simulatorScript } from "../../reports/page/scripts.ts";
import { clusterScope } from "../../sim/cluster/scope.ts";
import { syntheticRun } from "../reports/synthetic.ts";
import { printFigure } from "./cost/figure.ts";

const directory = mkdtempSync(join(tmpdir(), "faultline-page-"));
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox"] });
try {
  await measureLargePage();
  await measureReplay();
} finally {
  await browser.close();
  rmSync(directory, { recursive: true });
}

async function open(html: string, readySelector: string) {
  const file = join(directory, "report.html");
  writeFileSync(file, html);
  const page = await browser.newPage({ viewport: { width: 1_280, height: 900 } });
  page.setDefaultTimeout(120_000);
  const startedMs = performance.now();
  await page.goto(pathToFileURL(file).href);
  await page.waitForSelector(readySelector);
  return { page, openMs: performance.now() - startedMs };
}

async function measureLargePage(): Promise<void> {
  const run = syntheticRun({ operations: 100_000, clients: 20, durationMs: 120_000 });
  const before = process.cpuUsage();
  const html = pageOf(run);
  const writeMs = process.cpuUsage(before).user / 1_000;
  const { openMs } = await open(html, "html[data-ready]");
  printFigure({ what: "writing a page with 100,000 calls", unit: "CPU ms", value: writeMs });
  printFigure({ what: "size of that page", unit: "MB", value: Buffer.byteLength(html) / 1e6, atMost: 10 });
  printFigure({ what: "opening that page", unit: "ms", value: openMs, atMost: 2_000 });
}

/** Moves the slider backwards, because each such move runs the plan again from its start. */
async function measureReplay(): Promise<void> {
  const plan = clusterScope.generate({ scenario: "leader-cut-off", seed: 1 });
  const clients = plan.clients.slice(0, 2).map((client) => ({ ...client, calls: client.calls.slice(0, 4) }));
  const run = clusterScope.explain({ ...plan, clients, watches: [] });
  const simulator = simulatorScript();
  const { page } = await open(pageOf(run, { simulator }), "#cards .card");
  const last = Number(await page.getAttribute("#slider", "max"));
  const times: number[] = [];
  for (let twentieths = 20; twentieths > 0; twentieths--) {
    times.push(Number(await page.evaluate(timeToReach(Math.floor((last * twentieths) / 20)))));
  }
  printFigure({ what: "the simulator in a page", unit: "MB", value: simulator.length / 1e6, atMost: 1 });
  printFigure({ what: "reaching an event of a replay, longest", unit: "ms", value: Math.max(...times), atMost: 200 });
}

/** Code for the browser: the milliseconds from a move of the slider until the members show that event. */
function timeToReach(index: number): string {
  return `new Promise((resolve) => {
    const startedMs = performance.now();
    new MutationObserver(() => resolve(performance.now() - startedMs)).observe(cards, { attributes: true });
    slider.value = ${index};
    slider.dispatchEvent(new Event("input"));
  })`;
}
