/*
 * Runs the first plans of each store's search in two fresh processes, and compares their digests. The second process takes
 * the plans in the opposite order. If root starts this script, that process runs as an unprivileged user.
 *
 *   npm run build && node test/sim/linux/equal-digests.ts [--first 1] [--plans 30] [--until-ms 6000] TARGET…
 *
 * Keep the computer busy meanwhile: a real timer or a real race would then show.
 */
import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { defaultMode } from "../../../sim/scopes/scope.ts";
import { guestScope } from "../../../sim/targets/scope.ts";
import { faultsOf, subjectNamed } from "../../bench/fault-rates.ts";

interface Row {
  readonly seed: number;
  readonly digest: string;
  readonly faults: number;
}

const nobody = 65_534;
const { values, positionals: targets } = parseArgs({
  options: {
    first: { type: "string", default: "1" },
    plans: { type: "string", default: "30" },
    "until-ms": { type: "string", default: "6000" },
    /** Makes this process one of the two. */
    seeds: { type: "string" },
  },
  allowPositionals: true,
});

async function printRows(target: string, seeds: readonly number[]): Promise<void> {
  const subject = await subjectNamed(target);
  const mode = { ...defaultMode, untilMs: Number(values["until-ms"]) };
  const rows: Row[] = [];
  for (const seed of seeds) {
    const { digest = "", history } = await guestScope.run(subject.planOf(subject.searched, seed), mode);
    rows.push({ seed, digest, faults: faultsOf(history) });
  }
  console.log(JSON.stringify(rows));
}

/** The process gets a cache of its own, so it also repeats the commands of `initialize`. */
function rowsOf(target: string, seeds: readonly number[], uid?: number): readonly Row[] {
  const home = mkdtempSync(join(tmpdir(), "faultline-digests-"));
  const words = [import.meta.filename, "--until-ms", values["until-ms"], "--seeds", seeds.join(), target];
  try {
    if (uid !== undefined) chownSync(home, uid, uid);
    const env = { ...process.env, HOME: home, FAULTLINE_CACHE: home };
    const options = { env, uid, gid: uid, encoding: "utf8" } as const;
    return JSON.parse(execFileSync(process.execPath, [...process.execArgv, ...words], options));
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

function compare(target: string): void {
  const seeds = Array.from({ length: Number(values.plans) }, (_, position) => Number(values.first) + position);
  const first = rowsOf(target, seeds);
  const second = rowsOf(target, seeds.toReversed(), process.getuid?.() === 0 ? nobody : undefined).toReversed();
  const unequal = first.filter(({ digest }, at) => digest !== second[at]?.digest).map(({ seed }) => seed);
  const different = new Set(first.map(({ digest }) => digest)).size;
  const faults = first.reduce((sum, row) => sum + row.faults, 0);
  const facts = `${different} different digests, ${faults} faults, load ${loadavg()[1]?.toFixed(1)}`;
  console.log(`${target}: ${seeds.length - unequal.length} of ${seeds.length} plans repeat (${facts})`);
  if (unequal.length > 0) console.log(`  the digests differ for the seeds ${unequal.join(", ")}`);
  if (unequal.length > 0 || different < seeds.length) process.exitCode = 1;
}

if (targets.length === 0) throw new Error("name a target, such as redis-sentinel or test/sim/linux/stores/serf.ts");
for (const target of targets) {
  if (values.seeds === undefined) compare(target);
  else await printRows(target, values.seeds.split(",").map(Number));
}
