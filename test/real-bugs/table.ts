/*
 * Searches each given etcd binary, and prints which released bugs and other causes it found. A binary whose result is
 * already below `--out` is not searched again.
 *
 *     npm run build && node test/real-bugs/table.ts [--search-s 600] [--out DIR] BINARY...
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import type { CauseReport, SearchSummary } from "../../chaos/cli/drill/summary.ts";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import { hasBug, type RealBug, realBugs } from "../../scenarios/verdict/signature/etcd-bugs.ts";

const { values, positionals: binaries } = parseArgs({
  allowPositionals: true,
  options: {
    "search-s": { type: "string", default: "600" },
    out: { type: "string", default: join("reports", "out", "real-bugs") },
  },
});
if (binaries.length === 0) throw new Error("give the paths of the etcd binaries to search");

function searchOf(binary: string): SearchSummary & { readonly release: string } {
  const release = /^etcd Version: (\S+)/m.exec(execFileSync(binary, ["--version"], { encoding: "utf8" }))?.[1];
  if (release === undefined) throw new Error(`${binary} --version names no release of etcd`);
  const out = join(values.out, release);
  const result = join(out, "search.json");
  if (!existsSync(result)) {
    const flags = ["--target", "etcd", "--search-s", values["search-s"], "--shrink-s", "0", "--seed", "1"];
    const { command, args } = faultlineCommand("drill", ...flags, "--out", out);
    const { status } = spawnSync(command, args, { stdio: "inherit", env: { ...process.env, FAULTLINE_ETCD: binary } });
    if (!existsSync(result)) throw new Error(`the search of ${binary} ended with ${status}`);
  }
  return { ...JSON.parse(readFileSync(result, "utf8")), release };
}

type Found = CauseReport & { readonly release: string };

const searches = binaries.map(searchOf);
const found = searches
  .flatMap(({ causes, release }) => causes.map((cause): Found => ({ ...cause, release })))
  .sort((a, b) => a.foundAfterS - b.foundAfterS);
const shows = (bug: RealBug, { cause, release }: Found): boolean => bug.cause.test(cause) && hasBug(release, bug);
const row = (...cells: readonly (string | number)[]): string => `| ${cells.join(" | ")} |`;
const cellsOf = ({ release, foundAfterS, rule, scenario, seed }: Found) => [
  release,
  foundAfterS,
  `\`${rule}\``,
  `\`${scenario} --seed ${seed}\``,
];

const bugRows = realBugs.map((bug) => {
  const first = found.find((it) => shows(bug, it));
  return row(`#${bug.issue} ${bug.what}`, ...(first === undefined ? ["not found", "", "", ""] : cellsOf(first)));
});
const otherRows = found
  .filter((it) => !realBugs.some((bug) => shows(bug, it)))
  .map((it) => row(`other: ${it.cause}`, ...cellsOf(it)));
const foundCount = realBugs.filter((bug) => found.some((it) => shows(bug, it))).length;
const efforts = searches.map(({ release, seconds, runs }) => `${release} (${seconds} s, ${runs} runs)`);
const text = [
  `Searches on etcd ${efforts.join(", ")} found **${foundCount} of the ${realBugs.length}**.`,
  "",
  row("bug", "release", "seconds until found", "broken rule", "`faultline drill --target etcd …`"),
  "|---|---|--:|---|---|",
  ...bugRows,
  ...otherRows,
].join("\n");

process.stdout.write(`${text}\n`);
