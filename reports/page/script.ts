/*
 * The script of the run page as text. The compiler emits the modules of `page/` like all other sources. They are joined
 * here into one classic script, because a page that is opened from a file cannot load modules. So the build needs no
 * further step, and the package no bundler. Where sources run without a build (tests, planted bugs), esbuild, which the
 * tools that run them bring along, removes the types.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const isCompiled = import.meta.url.endsWith(".js");
const esbuild: typeof import("esbuild") | undefined = isCompiled
  ? undefined
  : createRequire(import.meta.url)("esbuild");

/**
 * The module and all that it imports, each once, imported ones first. All names at top level differ
 * (`script.test.ts`).
 */
function join(name: string, joined: Set<string>): string {
  if (joined.has(name)) return "";
  joined.add(name);
  const text = readFileSync(new URL(`./browser/${name}.${isCompiled ? "js" : "ts"}`, import.meta.url), "utf8");
  const code = esbuild?.transformSync(text, { loader: "ts", target: "es2023" }).code ?? text;
  const imported = [...code.matchAll(/^import\b[^;]*"\.\/([a-z-]+)\.[jt]s";$/gm)].map(([, other = ""]) => other);
  const own = code.replace(/^import\b[^;]*;$/gm, "").replace(/^export (?:\{[^}]*\};?)?/gm, "");
  return [...imported.map((other) => join(other, joined)), own].join("");
}

export const script = `"use strict";\n{\n${join("main", new Set())}}\n`;
