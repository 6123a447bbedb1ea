/*
 * Explores every small scenario completely. A change of Raft can raise the number of states above the default limit, and
 * the verdict then becomes `unknown`.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { $ } from "zx";
import { countText } from "../../../../../reports/host/html.ts";
import { smallScenarios } from "../../../../../scenarios/catalog/small/index.ts";
import { root } from "../../../../tidy/sources.ts";

const manual = readFileSync(new URL("../../../../../sim/scopes/README.md", import.meta.url), "utf8").split("\n");

test.each(smallScenarios.map(({ name }) => name))("%s holds, with the numbers of the manual", async (name) => {
  const { stdout } = await $({
    cwd: root,
    quiet: true,
  })`${process.execPath} dist/faultline.js sim ${name} --exhaustive --json`;
  const { verdict, end, states, transitions, depth } = JSON.parse(stdout);
  expect({ verdict, end }).toEqual({ verdict: "holds", end: "exhausted" });
  const row = manual.find((line) => line.startsWith(`| \`${name}\``));
  expect(row).toContain(`| ${countText(states)} | ${countText(transitions)} | ${depth} |`);
});
