/*
 * The frame of every page: one HTML file with its style, its script and its data. Its security policy lets the browser
 * run only that script, and load nothing.
 */
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { toolVersion } from "../../scenarios/version.ts";
import { escapeHtml } from "../host/html.ts";
import { pageScript } from "./scripts.ts";
import { style } from "./style.ts";

export interface PageContent {
  readonly title: string;
  /** HTML, escaped by the caller. */
  readonly body: string;
  /** The result of `simulatorScript()`. Absent: the page cannot replay runs. */
  readonly simulator?: string | undefined;
}

/** The style sheet hides it. */
const unstyledNote =
  '<p class="unstyled"><b>This server blocks the styles and the script of the page, as Jenkins does by default. Download the page and open the file to see all of it.</b></p>';

export function documentOf({ title, body, simulator }: PageContent): string {
  const script = pageScript();
  const hash = createHash("sha256").update(script).digest("base64");
  const policy = `default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${hash}' blob:; worker-src blob:`;
  return [
    "<!doctype html>",
    '<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">',
    `<meta http-equiv="Content-Security-Policy" content="${policy}">`,
    `<title>${escapeHtml(title)}</title>`,
    `<style>${style}</style></head><body><main>`,
    unstyledNote,
    body,
    `<footer>Written by ${toolVersion}. This page loads nothing from other files or hosts.</footer></main>`,
    simulator === undefined ? "" : dataElement("simulator", simulator),
    `<script>${script}</script>`,
    "</body></html>",
    "",
  ].join("\n");
}

/** JSON, compressed with gzip, in base64, which cannot contain markup. `browser/unpack.ts` reads it. */
export const pack = (value: unknown): string => gzipSync(JSON.stringify(value), { level: 4 }).toString("base64");

/** Carries packed data for the page's script. */
export const dataElement = (id: string, packed: string): string =>
  `<script type="application/octet-stream" id="${id}">${packed}</script>`;

/** The simulator that a page carries; undefined if it has none, or if the file ends within it. */
export const simulatorOfPage = (page: string): string | undefined =>
  /<script type="application\/octet-stream" id="simulator">([\w+/=]+)<\/script>/.exec(page)?.[1];
