/*
 * Measures which lines of core/ and chaos/member a search on real processes never runs:
 *
 *   npm run coverage:drills -- DIRECTORY --search-s 600
 *
 * The further arguments are those of `faultline drill`. Without any, it only reads what DIRECTORY has from earlier
 * searches. It prints the files with the most such lines, and writes all lines to DIRECTORY/unrun.txt. The lines are
 * those of the compiled files in dist.
 */
import { spawnSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const dist = fileURLToPath(new URL("../../../dist", import.meta.url));
const listedMax = 60;

function search(directory: string, flags: readonly string[]): void {
  const member = join(directory, "member.mjs");
  copyFileSync(new URL("recording-member.js", import.meta.url), member);
  // A member inherits few variables, so it finds its files by its own path.
  if (!existsSync(join(directory, "dist"))) symlinkSync(dist, join(directory, "dist"));
  const args = [join(dist, "faultline.js"), "drill", `--out=${join(directory, "runs")}`, ...flags];
  spawnSync(process.execPath, args, { stdio: "inherit", env: { ...process.env, FAULTLINE_MEMBER: member } });
}

/** For each file, 1 at every character that some member has run. */
function charactersRun(directory: string): Map<string, Uint8Array> {
  const files = new Map<string, Uint8Array>();
  for (const name of readdirSync(join(directory, "ranges"))) {
    // A member may have been killed in the middle of its last line.
    for (const line of readFileSync(join(directory, "ranges", name), "utf8")
      .split("\n")
      .slice(0, -1)) {
      const scripts: Profiler.ScriptCoverage[] = JSON.parse(line);
      for (const { url, functions } of scripts) {
        const path = fileURLToPath(url);
        const all = files.get(path) ?? new Uint8Array(readFileSync(path, "utf8").length);
        files.set(path, all);
        // Inner ranges come after the outer ones, and override them.
        const now = new Uint8Array(all.length);
        for (const range of functions.flatMap(({ ranges }) => ranges)) {
          now.fill(range.count > 0 ? 1 : 0, range.startOffset, range.endOffset);
        }
        for (let at = now.indexOf(1); at >= 0; at = now.indexOf(1, at + 1)) all[at] = 1;
      }
    }
  }
  return files;
}

/** Comments and closing brackets are no code. */
function linesOf(path: string, run: Uint8Array | undefined): { readonly code: number; readonly unrun: string[] } {
  const unrun: string[] = [];
  let [code, offset] = [0, 0];
  for (const [number, line] of readFileSync(path, "utf8").split("\n").entries()) {
    if (!/^\s*(?:$|\/?\*|\/\/|[}\])]|export \{\};)/.test(line)) {
      code += 1;
      if (run?.[offset + line.search(/\S/)] !== 1) unrun.push(`${relative(dist, path)}:${number + 1}: ${line.trim()}`);
    }
    offset += line.length + 1;
  }
  return { code, unrun };
}

function report(directory: string): void {
  const run = charactersRun(directory);
  const all = ["core", "chaos/member"].flatMap((folder) => {
    const files = readdirSync(join(dist, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".js") && !name.includes("gen/"))
      // The compiler leaves the output of a deleted source behind.
      .filter((name) => existsSync(join(dist, "..", folder, name.replace(/\.js$/, ".ts"))))
      .map((name) => ({
        name: `${folder}/${name}`,
        ...linesOf(join(dist, folder, name), run.get(join(dist, folder, name))),
      }));
    const [code, unrun] = [files.reduce((sum, file) => sum + file.code, 0), files.flatMap((file) => file.unrun).length];
    console.log(`${folder}: ${unrun} of ${code} lines never ran (${Math.round((100 * unrun) / code)} %)`);
    return files;
  });
  writeFileSync(join(directory, "unrun.txt"), `${all.flatMap(({ unrun }) => unrun).join("\n")}\n`);
  for (const { name, code, unrun } of all.sort((a, b) => b.unrun.length - a.unrun.length).slice(0, listedMax)) {
    console.log(`${String(unrun.length).padStart(5)} of ${String(code).padStart(4)}  ${name}`);
  }
}

const [given, ...flags] = process.argv.slice(2);
if (given === undefined || given.startsWith("-")) {
  console.error("name a directory first: npm run coverage:drills -- DIRECTORY --search-s 600");
  process.exit(2);
}
const directory = resolve(given);
mkdirSync(join(directory, "ranges"), { recursive: true });
if (flags.length > 0) search(directory, flags);
report(directory);
