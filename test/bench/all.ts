/*
 * `npm run bench`: runs each benchmark in a process of its own, one after the other, prints the figures and writes them
 * to results.md. Benchmarks of members alternate between ours and a stock etcd in one run, so that both meet the same
 * load of the machine. A benchmark that fails writes nothing, and is listed at the end.
 *
 *     npm run bench                          all; README.md has the set-up
 *     npm run bench -- --quick               the main rows
 *     npm run bench -- --only NAME[,NAME…]
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { etcdVersion } from "../../chaos/member/version.ts";
import { requireNeedsOf } from "./needs.ts";
import { formatNumber, formatRatio, mainSection, mediansOf, type Row, writeSection } from "./results.ts";
import { stockRelease } from "./servers.ts";

type Fields = { readonly [field: string]: unknown };

interface Benchmark {
  readonly file: string;
  readonly args: readonly string[];
  /** Whether it also measures a stock etcd, for a column of its own. */
  readonly isCompared: boolean;
  /** The commit of Faultline that it measures for that column instead. */
  readonly earlierCommit?: string;
  /** One JSON object for each line that the benchmark printed. */
  readonly rowsOf: (lines: readonly Fields[]) => readonly Row[];
}

function numberOf(fields: Fields, field: string): number {
  const value = fields[field];
  if (typeof value !== "number") throw new Error(`the benchmark printed no number named ${field}`);
  return value;
}

/** For benchmarks that print comparisons. */
const compared = (lines: readonly Fields[]): readonly Row[] =>
  lines.map((line) => ({
    what: String(line["what"]),
    unit: String(line["unit"]),
    ours: numberOf(line, "ours"),
    reference: numberOf(line, "etcd"),
    ...(line["ratio"] !== null && { ratio: numberOf(line, "ratio") }),
  }));

const versusEtcd = (file: string, ...args: string[]): Benchmark => ({
  file,
  args,
  isCompared: true,
  rowsOf: compared,
});

const load = (members: number, clients = "1,64,256"): Benchmark => ({
  file: "pair.ts",
  args: ["--members", String(members), "--clients", clients, "--rounds", "3", "--seconds", "2"],
  isCompared: true,
  rowsOf: (lines) =>
    lines.flatMap((line) => {
      const { ours, other, call } = line as { ours: Fields; other: Fields; call: string };
      const callers = line["clients"] === 1 ? "one client" : `${line["clients"]} clients`;
      const state = line["isWarm"] ? "" : ", just started";
      const what = `${call}, ${members === 1 ? "one member" : "three members"}, ${callers}${state}`;
      const row = (unit: string, field: string, better: "more" | "less"): Row => {
        const own = numberOf(ours, field);
        const reference = numberOf(other, field);
        return { what, unit, ours: own, reference, ratio: better === "more" ? own / reference : reference / own };
      };
      return [
        row("calls/s", "callsPerSecond", "more"),
        row("ms, p99", "p99Ms", "less"),
        row("µs of CPU a call", "cpuMicroseconds", "less"),
      ];
    }),
});

/** For benchmarks that print the figures of cost/figure.ts. */
const costs = (file: string, ...args: string[]): Benchmark => ({
  file,
  args,
  isCompared: false,
  rowsOf: (lines) =>
    lines.map((line) => ({ what: String(line["what"]), unit: String(line["unit"]), ours: numberOf(line, "value") })),
});

const checking: Benchmark = {
  ...costs("checking.ts", "100000", "--json"),
  rowsOf: ([figures = {}]) => [
    { what: "linearizability of 100,000 operations with revisions", unit: "ms", ours: numberOf(figures, "checkMs") },
  ],
};

const firstFindings: Benchmark = {
  ...costs("first-findings.ts"),
  earlierCommit: "a4bc929c",
  rowsOf: (lines) =>
    lines.map((line) => ({
      what: String(line["what"]),
      unit: String(line["unit"]),
      ours: numberOf(line, "ours"),
      reference: numberOf(line, "reference"),
      ...("ratio" in line && { ratio: numberOf(line, "ratio") }),
    })),
};

/** Keeps the rows whose "what, unit" matches. */
const only = (pattern: RegExp, benchmark: Benchmark): Benchmark => ({
  ...benchmark,
  rowsOf: (lines) => benchmark.rowsOf(lines).filter(({ what, unit }) => pattern.test(`${what}, ${unit}`)),
});

/** Ratios differ more between two clusters than between two turns of one, so each main benchmark runs this often. */
const mainRuns = 3;

/** Short runs of the situations that users meet most. */
const mainRows: readonly Benchmark[] = [
  versusEtcd("one-client.ts"),
  only(/calls\/s/, load(3, "64,256")),
  versusEtcd("large.ts", "--restarts", "5"),
  only(/caught up, ms/, versusEtcd("catch-up.ts", "--rounds", "1")),
];

// Each leaves out what the main rows measure, so that a figure stands once.
const benchmarks: { readonly [name: string]: Benchmark } = {
  "load on one member": load(1),
  "load on three members": only(/^(?!put.* one client|.* clients, calls\/s)/, load(3)),
  watchers: versusEtcd("watchers.ts"),
  "large stores": versusEtcd("at-scale.ts"),
  "cluster start": versusEtcd("start.ts"),
  commands: versusEtcd("commands.ts"),
  "API v2": versusEtcd("api-v2.ts"),
  failover: versusEtcd("failover.ts", "--freezes", "0"),
  snapshot: versusEtcd("snapshot.ts"),
  simulator: only(/, process/, costs("cost/scopes.ts", "mixed-everything")),
  "runs of clusters": costs("cluster-runs.ts"),
  "etcd in the simulator": costs("simulated-etcd.ts"),
  "native servers": costs("native-servers.ts"),
  "TypeScript nodes": costs("typescript-nodes.ts"),
  cores: costs("cores.ts"),
  "first failure": costs("readme-example.ts"),
  "popular packages": costs("popular-packages.ts"),
  elections: costs("elections.ts"),
  "faultline crash": costs("crash.ts"),
  "faults at every point": costs("points.ts"),
  "runs of services": costs("services.ts"),
  "searches of services": costs("service-searches.ts"),
  "first findings": firstFindings,
  containers: costs("containers.ts"),
  "unpacking of images": costs("unpacking.ts"),
  "Go package": costs("go-package.ts"),
  "programs in virtual time": costs("simulate.ts"),
  checking,
  transactions: costs("transactions.ts"),
};

const commandOf = ({ file, args }: Benchmark): string => ["node", `test/bench/${file}`, ...args].join(" ");

/** Runs one benchmark and prints its rows. */
function measure(benchmark: Benchmark): readonly Row[] {
  const { file, args, rowsOf } = benchmark;
  process.stderr.write(`${commandOf(benchmark)} …\n`);
  const path = join(import.meta.dirname, file);
  // A benchmark reports its progress on its standard error, so a slow one does not look like one that hangs.
  const { status, signal, stdout } = spawnSync(process.execPath, [path, ...args], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  if (status !== 0) throw new Error(`${file} ended with ${status ?? signal}`);
  const lines = stdout.trim().split("\n");
  const rows = rowsOf(lines.map((line): Fields => JSON.parse(line)));
  for (const row of rows) {
    printLine(`${row.what}, ${row.unit}`, [formatNumber(row.ours), formatNumber(row.reference), formatRatio(row)]);
  }
  return rows;
}

function printLine(title: string, cells: readonly string[]): void {
  process.stdout.write(`${title.padEnd(92)}${cells.map((cell) => cell.padStart(12)).join("")}\n`);
}

/** The minor number of a release of etcd 3. */
const minorOf = (release: string): number => Number(/\b3\.(\d+)/.exec(release)?.[1]);

/** Returns the heading of the reference's column, if the section has one. */
function referenceOf(name: string): string | undefined {
  if (benchmarks[name]?.isCompared === false) return benchmarks[name].earlierCommit;
  const release = stockRelease();
  if (name !== "API v2" && minorOf(release) < minorOf(etcdVersion)) {
    process.stderr.write(`${release} is older than etcd ${etcdVersion}; set FAULTLINE_ETCD to the newest release\n`);
  }
  return release;
}

function partsOf(name: string): readonly Benchmark[] {
  const benchmark = benchmarks[name];
  return benchmark === undefined ? mainRows : [benchmark];
}

function run(name: string): void {
  const referenceName = referenceOf(name);
  if (name === "API v2" && minorOf(stockRelease()) >= 6) {
    process.stderr.write(`skipping "${name}", which ${referenceName} lacks; set FAULTLINE_ETCD to etcd 3.5 for it\n`);
    return;
  }
  printLine(name, referenceName === undefined ? ["Faultline"] : ["Faultline", referenceName, "ratio"]);
  const benchmark = benchmarks[name];
  const command = benchmark === undefined ? "npm run bench -- --quick" : commandOf(benchmark);
  const runs = Array.from({ length: benchmark === undefined ? mainRuns : 1 }, () => partsOf(name).flatMap(measure));
  writeSection({ name, command, referenceName, rows: mediansOf(runs) });
}

const { values } = parseArgs({ options: { only: { type: "string" }, quick: { type: "boolean", default: false } } });
if (values.quick && values.only !== undefined) throw new Error("give --quick or --only, not both");
const names = [mainSection, ...Object.keys(benchmarks)];
const chosen = values.quick ? [mainSection] : (values.only?.split(",") ?? names);
const unknown = chosen.find((name) => !names.includes(name));
if (unknown !== undefined) throw new Error(`no benchmark is named "${unknown}"; there are: ${names.join(", ")}`);
requireNeedsOf(...chosen.flatMap(partsOf).map(({ file }) => file));
const failed: string[] = [];
for (const name of chosen) {
  const beganMs = performance.now();
  try {
    run(name);
  } catch (error) {
    failed.push(name);
    process.stderr.write(`"${name}" has failed: ${String(error)}\n`);
  }
  process.stderr.write(`"${name}" took ${Math.round((performance.now() - beganMs) / 1_000)} s\n`);
}
if (failed.length > 0) {
  process.stderr.write(`These have failed: npm run bench -- --only "${failed.join()}"\n`);
  process.exitCode = 1;
}
