/*
 * Measures three members with large stores under writes, and a burst of puts to many watchers. Our cluster and a stock
 * etcd run one after the other, because each needs the whole machine. Both are restored from one snapshot, and each
 * serves all rows of its store.
 *
 *     npm run build && node test/bench/at-scale.ts [--stores keys,bytes]
 *         [--rows restart,catch-up,defragment,compact,burst] [--scale 1] [--runs 10]
 *
 * --stores   keys: a million keys of 256 bytes; bytes: 1.6 GB in values of 4 to 20 kB
 * --rows     `compact` uses only the store `keys`, and `burst` uses none
 * --scale    multiplies the keys, the watchers and the time between compactions; 0.05 tries everything in a few minutes
 * --runs     of the burst, each on a new cluster
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { freeBytes } from "../../chaos/member/disk/disk-reserve.ts";
import { burst } from "./at-scale/burst.ts";
import { Probe } from "./at-scale/probe.ts";
import { type Figure, type Situation, situations } from "./at-scale/situations.ts";
import { fillSnapshot, restoredCluster, type Store, storesAt } from "./at-scale/stores.ts";
import { requireNeedsOf } from "./needs.ts";
import { ours, print, stock, type Target } from "./servers.ts";

const rowNames = [...situations.map(({ name }) => name), "burst"];
const { values } = parseArgs({
  options: {
    stores: { type: "string", default: "keys,bytes" },
    rows: { type: "string", default: rowNames.join() },
    scale: { type: "string", default: "1" },
    runs: { type: "string", default: "10" },
  },
});

function refuse(problem: string): never {
  process.stderr.write(`${problem}\n`);
  process.exit(2);
}

function chosen(flag: "stores" | "rows", names: readonly string[]): readonly string[] {
  const given = values[flag].split(",");
  const unknown = given.find((name) => !names.includes(name));
  return unknown === undefined ? given : refuse(`--${flag} has no "${unknown}"; there are: ${names.join(", ")}`);
}

const [scale, runs] = [Number(values.scale), Number(values.runs)];
if (!(scale >= 0.01 && scale <= 2)) refuse(`--scale must be a number from 0.01 to 2, not "${values.scale}"`);
if (!Number.isInteger(runs) || runs < 1) refuse(`--runs must be a whole number from 1, not "${values.runs}"`);
const stores = storesAt(scale);
const storeNames = chosen(
  "stores",
  stores.map(({ name }) => name),
);
const rows = chosen("rows", rowNames);
const situationsOf = (store: Store): readonly Situation[] =>
  situations.filter(({ name, onlyStore = store.name }) => rows.includes(name) && onlyStore === store.name);
const measured = stores.filter((store) => storeNames.includes(store.name) && situationsOf(store).length > 0);
if (measured.length === 0 && !rows.includes("burst")) refuse(`no row of "${values.rows}" uses "${values.stores}"`);
requireNeedsOf(import.meta.filename);
/** The snapshot, three members, a second copy on two of them, and their logs. */
const neededGb = Math.ceil(1 + 8 * Math.max(0, ...measured.map(({ fileBytes }) => fileBytes / 1e9)));
if (freeBytes(tmpdir()) < neededGb * 1e9) refuse(`${tmpdir()} needs ${neededGb} GB of free space; or set TMPDIR`);

const note = (text: string): void => void process.stderr.write(`${process.uptime().toFixed(0)} s: ${text}\n`);

/** Figures by the title of their rows. */
type Rows = Map<string, readonly Figure[]>;

function add(found: Rows, target: Target, what: string, figures: readonly Figure[]): void {
  found.set(what, figures);
  note(`${target.name}, ${what}: ${figures.map(({ unit, value }) => `${Math.round(value)} ${unit}`).join("; ")}`);
}

async function compare(measure: (target: Target, found: Rows) => Promise<void>): Promise<void> {
  const [own, reference]: [Rows, Rows] = [new Map(), new Map()];
  await measure(ours, own);
  await measure(stock, reference);
  for (const [what, figures] of own) {
    for (const [position, { unit, value, better = "less" }] of figures.entries()) {
      const other = reference.get(what)?.[position];
      if (other?.unit !== unit) throw new Error(`etcd has no figure for ${what}, ${unit}`);
      print({ what, unit, ours: value, reference: other.value, better });
    }
  }
}

async function compareWith(store: Store, probe: Probe): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "faultline-bench-snapshot-"));
  try {
    const file = join(directory, "snapshot.db");
    note(`${store.title}: filled a snapshot of ${Math.round((await fillSnapshot(store, file)) / 1e6)} MB`);
    await compare(async (target, found) => {
      const cluster = await restoredCluster(target, file);
      note(`${target.name}, ${store.title}: restored`);
      try {
        for (const situation of situationsOf(store)) {
          const setting = { cluster, store, probe, scale };
          add(found, target, `${store.title}, ${situation.titleAt(scale)}`, await situation.measure(setting));
        }
      } finally {
        await cluster.close();
      }
    });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const probe = new Probe();
try {
  for (const store of measured) await compareWith(store, probe);
  if (rows.includes("burst")) {
    const watchers = Math.round(5_000 * scale);
    const what = `100 concurrent puts to ${watchers.toLocaleString("en")} watchers`;
    await compare(async (target, found) => add(found, target, what, await burst(target, { probe, watchers, runs })));
  }
} finally {
  probe.close();
}
process.exit(0);
