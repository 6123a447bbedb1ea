/*
 * Checks the Markdown pages: every link works in the repository and after an install, and the root README stays short.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { folders } from "./folders.ts";
import { committedFiles, linksOf, missingFilesOf, type Page, pages, wrongAnchorsOf, wrongLinksOf } from "./pages.ts";
import { root } from "./sources.ts";

const readmeLinesMax = 100;

/** Seeds change their meaning with a scenario, so a page must not refer to a particular run by its seed. */
function faultsOfReadme(text: string): readonly string[] {
  const lines = text.trimEnd().split("\n").length;
  const seeds = text.match(/\bseed[ =]+\d[\d,]{3,}/gi) ?? [];
  return [...(lines > readmeLinesMax ? [`${lines} lines`] : []), ...seeds];
}

/** Returns the pages, and the images that they link to, that are not among the packed files. */
function missingFromPackage(all: readonly Page[], packed: ReadonlySet<string>): readonly string[] {
  const needed = new Set(all.flatMap((each) => [each.path, ...linksOf(each)]));
  return [...needed].filter((path) => !packed.has(path));
}

test("the root README has at most 100 lines and names no long seed", () => {
  expect(faultsOfReadme(pages.find(({ path }) => path === "README.md")?.text ?? "")).toEqual([]);
});

test("links lead to pages and images that exist; source files are named in backticks", () => {
  expect(pages.flatMap((page) => wrongLinksOf(page, committedFiles))).toEqual([]);
});

test("links to a section lead to a heading", () => {
  expect(pages.flatMap((page) => wrongAnchorsOf(page, pages))).toEqual([]);
});

test("the index of the manual links to each of its pages", () => {
  const manual = pages.filter(({ path }) => path.startsWith("docs/"));
  const linked = manual.filter(({ path }) => path.endsWith("README.md")).flatMap(linksOf);
  expect(manual.map(({ path }) => path).filter((path) => !linked.includes(path))).toEqual(["docs/README.md"]);
});

test("source files named in backticks exist", () => {
  expect(pages.flatMap((page) => missingFilesOf(page, committedFiles))).toEqual([]);
});

test("the tree in CONTRIBUTING has the folders of the source, in the order of their imports", () => {
  const tree = readFileSync(join(root, "CONTRIBUTING.md"), "utf8").split("```")[1] ?? "";
  const shown = tree.split(/^(?=\w)/m).flatMap((floor) => {
    const [name = "", ...inner] = floor.match(/(?<=^ *)\w+\//gm) ?? [];
    return inner.length === 0 ? [name] : inner.map((folder) => name + folder);
  });
  expect(shown.filter(Boolean)).toEqual([...folders.filter((folder) => !folder.endsWith("*")), "test/", "docs/"]);
});

test("the npm package contains every page, and every image that a page links to", () => {
  // In the checkout, npm would build the product again while other tests use it, and compress all of it.
  const manifest = { ...JSON.parse(readFileSync(join(root, "package.json"), "utf8")), scripts: {} };
  const paths = [
    ...pages.flatMap((each) => [each.path, ...linksOf(each)]),
    ...committedFiles.filter((path) => path.endsWith("ignore")),
  ];
  const copies = Object.fromEntries(paths.map((path) => [path, readFileSync(join(root, path))]));
  const cwd = temporaryFolder({ ...copies, "package.json": JSON.stringify(manifest) });
  const args = ["pack", "--dry-run", "--json", "--no-update-notifier"];
  // npm 12 prints an object with one entry, and older releases print a list.
  const files = Object.values<{ readonly files: readonly { readonly path: string }[] }>(
    JSON.parse(execFileSync("npm", args, { cwd, encoding: "utf8", stdio: "pipe" })),
  ).flatMap((packed) => packed.files);
  expect(missingFromPackage(pages, new Set(files.map(({ path }) => path)))).toEqual([]);
});

const files = ["README.md", "core/README.md", "core/member.ts", "core/raft/log.ts"];
const page = (text: string): Page => ({ path: "core/README.md", text });

test.each(["[gone](gone.md)", "![gone](gone.png)", "[source](member.ts)", "[folder](raft)"])(
  "the check of links detects %s",
  (text) => {
    expect(wrongLinksOf(page(text), files)).toHaveLength(1);
  },
);

test.each(["`gone.ts`", "`raft/gone.ts`", "`core/gone/`"])("the check of names detects %s", (text) => {
  expect(missingFilesOf(page(text), files)).toHaveLength(1);
});

test("the checks accept existing files, other sites, placeholders and code blocks", () => {
  const text =
    "[a](../README.md#top) [b](https://etcd.io) `log.ts` `raft/log.ts` `core/raft/` `DIR/a.md`\n```\n`x.ts`\n```\n";
  expect([...wrongLinksOf(page(text), files), ...missingFilesOf(page(text), files)]).toEqual([]);
});

test("the check of anchors detects a missing heading", () => {
  const own = page("## A member's `log`\n[a](#a-members-log) [b](README.md#gone) [c](https://etcd.io#top)");
  expect(wrongAnchorsOf(own, [own])).toEqual([expect.stringContaining("README.md#gone")]);
});

test("the check of the README detects its length and seeds", () => {
  expect(faultsOfReadme("line\n".repeat(101))).toEqual(["101 lines"]);
  expect(faultsOfReadme("faultline sim --seed 1234 --seeds 2000")).toEqual(["seed 1234"]);
});

test("the check of the package detects a linked page that is not packed", () => {
  const linked = page("[notes](notes.md)");
  expect(missingFromPackage([linked], new Set([linked.path]))).toEqual(["core/notes.md"]);
  expect(missingFromPackage([linked], new Set([linked.path, "core/notes.md"]))).toEqual([]);
});
