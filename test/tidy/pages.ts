/*
 * Reads the project's Markdown pages: their links, and the files that they name in backticks.
 */
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { glob } from "zx";
import { root } from "./sources.ts";

export interface Page {
  /** From the root, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

/** All files that .gitignore allows. They are listed without git, which a user may lack. */
export const committedFiles: readonly string[] = glob.sync("**", {
  cwd: root,
  dot: true,
  gitignore: true,
  ignore: [".git", "node_modules", "dist", "reports/out"],
});

export const pages: readonly Page[] = committedFiles
  .filter((path) => path.endsWith(".md"))
  .map((path) => ({ path, text: readFileSync(join(root, path), "utf8") }));

/** Returns the targets of links and images inside the project, as paths from the root. Code blocks are skipped. */
export function linksOf({ path, text }: Page): readonly string[] {
  return [...withoutBlocks(text).matchAll(/\[[^\]]*\]\(([^)\s]+)\)/g)]
    .map(([, target = ""]) => target.replace(/#.*/, ""))
    .filter((target) => target !== "" && !/^[a-z]+:/.test(target))
    .map((target) => normalize(join(dirname(path), target)).replace(/\/$/, ""));
}

/** Returns the links to a heading that their page lacks. Anchors are formed as on GitHub. */
export function wrongAnchorsOf({ path, text }: Page, all: readonly Page[]): readonly string[] {
  return [...withoutBlocks(text).matchAll(/\]\(([^):#\s]*)#([^)\s]+)\)/g)].flatMap(([, file, anchor]) => {
    const target = all.find((page) => page.path === (file ? normalize(join(dirname(path), file)) : path));
    const headings = withoutBlocks(target?.text ?? "").match(/(?<=^#+ ).*/gm) ?? [];
    return headings.some((it) => anchorOf(it) === anchor)
      ? []
      : `${path} links to ${file}#${anchor}, which is no heading`;
  });
}

const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");

/** Returns links that do not exist, or that lead neither to a page nor to an image. */
export function wrongLinksOf(page: Page, files: readonly string[]): readonly string[] {
  return linksOf(page).flatMap((target) => {
    if (!files.includes(target)) return [`${page.path} links to ${target}, which is not a committed file`];
    if (/\.(?:md|png|svg)$/.test(target)) return [];
    return [`${page.path} links to ${target}: name source files in backticks instead`];
  });
}

/**
 * Returns source files and folders in backticks that do not exist. A path starts at the page's folder or at the root. A
 * name without a folder may be any file below the page's folder. Words in capitals are placeholders.
 */
export function missingFilesOf(page: Page, files: readonly string[]): readonly string[] {
  const folder = dirname(page.path) === "." ? "" : `${dirname(page.path)}/`;
  const exists = (name: string): boolean =>
    [normalize(folder + name), normalize(name)].some((path) => files.some((file) => `${file}/`.startsWith(path))) ||
    (!name.includes("/") && files.some((file) => file.startsWith(folder) && file.endsWith(`/${name}`)));
  return [...withoutBlocks(page.text).matchAll(/`([\w./-]+)`/g)]
    .map(([, name = ""]) => name)
    .filter((name) => /\.(?:ts|md)$|^(?:core|sim|chaos|scenarios|reports|test)\/[\w/-]*$/.test(name))
    .filter((name) => !/^[A-Z]+\//.test(name) && !/^reports\/out\b/.test(name) && !exists(name))
    .map((name) => `${page.path} names ${name}, which does not exist`);
}

const withoutBlocks = (text: string): string => text.replaceAll(/^```[\s\S]*?^```/gm, "");
