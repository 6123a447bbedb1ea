import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { markupText } from "../../../reports/host/markup.ts";
import { diagramOf } from "../../../reports/page/diagram/diagram.ts";
import { diagramSvg } from "../../../reports/page/diagram/svg.ts";
import { pageOf } from "../../../reports/page/page.ts";
import { pageScript } from "../../../reports/page/scripts.ts";
import { style } from "../../../reports/page/style.ts";
import { syntheticRun } from "../synthetic.ts";

const script = pageScript();

/** A developer's machine may lack Chromium. Where CI is set, the test must run. */
const hasNoBrowser = process.env["CI"] !== "true" && spawnSync("chromium", ["--version"]).status !== 0;

/** The document after the script has run, as Chromium prints it. */
async function openPage(html: string, hash: string): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "faultline-page-"));
  try {
    const file = join(directory, "report.html");
    writeFileSync(file, html);
    const flags = ["--headless", "--no-sandbox", "--disable-gpu", "--virtual-time-budget=10000", "--dump-dom"];
    const { stdout } = await promisify(execFile)(
      "chromium",
      [...flags, `--user-data-dir=${join(directory, "profile")}`, `file://${file}${hash}`],
      { maxBuffer: 64 * 1024 * 1024 },
    );
    return stdout;
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

test("the modules of the page join into one script that a browser can parse", () => {
  expect(() => new Function(script)).not.toThrow();
  expect(script).not.toMatch(/^\s*(?:import|export)\b/m);
});

test("the script writes text, never markup", () => {
  expect(script).not.toMatch(/innerHTML|outerHTML|document\.write|insertAdjacentHTML|eval\(/);
});

test.skipIf(hasNoBrowser)("no label reaches over the edge of its diagram (Debian: chromium)", async () => {
  const texts = [
    "UPDATE ORDERS SET AMOUNT=$1 WHERE NUMBER=$2 ",
    "pg_wal/000000010000000000000001 ",
    "%40=www&mm",
    "заказ ещё ждёт ",
    "the link works ",
  ];
  const events = texts.flatMap((text, position) =>
    (["note", "fault", "receive"] as const).map((kind) => ({
      kind,
      position,
      atMs: 0,
      lane: "db",
      text: text.repeat(9),
      ...(kind === "receive" && { lane: "api", to: "db" }),
    })),
  );
  const { rows } = diagramOf(events, { shown: [...events.keys()], evidence: new Set(), stepNumbers: new Map() });
  const lanes = ["test", "api", "db"].map((name) => ({ name, isMember: true, summary: [] }));
  const diagram = { rows, lanes, failure: { text: texts.join(""), lanes: ["db"] } };
  const figures = [820, 368].map(
    (widthPx) => `<div style="width: ${widthPx}px">${markupText(diagramSvg(diagram, { widthPx }))}</div>`,
  );
  const measure = `document.title = [...document.querySelectorAll("text")].filter((text) => {
    const { x, width } = text.getBBox();
    return x < 0 || x + width > text.ownerSVGElement.viewBox.baseVal.width;
  }).length + " cut"`;
  const page = await openPage(
    `<meta charset="utf-8"><style>${style}</style>${figures.join("")}<script>${measure}</script>`,
    "",
  );
  expect(page.match(/class="row /g)).toHaveLength(figures.length * events.length);
  expect(/<title>(.*?)</.exec(page)?.[1]).toBe("0 cut");
});

test.skipIf(hasNoBrowser)(
  "a browser draws the timeline and shows the details of the call that the address names (Debian: chromium)",
  async () => {
    const page = await openPage(pageOf(syntheticRun()), "#call-314");
    expect(page).toContain('data-ready="true"');
    const details = /<div id="picked"[^>]*>(.*?)<\/div><\/div>/s.exec(page)?.[1] ?? "";
    expect(details).toContain("<b>call 314: ");
    expect(page).toMatch(/<canvas id="lanes" [^>]*style="height: \d+px;"/);
  },
);
