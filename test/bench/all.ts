/*
 * `npm run bench`: runs each benchmark in a process of its own, one after the other, prints the figures and writes them
 * to results.md. Benchmarks of members alternate between ours and a stock etcd in one run, so that both meet the same
 * load of the machine. Where no other program can be measured, the reference is a goal for an idle machine with two
 * cores.
 *
 *     npm run bench                          all, in about half an hour
 *     npm run bench -- --quick               the main rows, within three minutes
 *     npm run bench -- --only NAME[,NAME…]
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { etcdVersion } from "../../chaos/member/version.ts";
import { formatNumber, mainSection, type Row, writeSection } from "./results.ts";
import { stockRelease } from "./servers.ts";

type Fields = { readonly [field: string]: unknown };

interface Benchmark {
  readonly file: string;
  readonly args: readonly string[];
  /** "etcd" where a stock etcd was measured too. */
  readonly reference: "etcd" | "goal";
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
    ratio: numberOf(line, "ratio"),
  }));

const versusEtcd = (file: string, ...args: string[]): Benchmark => ({
  file,
  args,
  reference: "etcd",
  rowsOf: compared,
});

const load = (members: number, clients = "1,64,256"): Benchmark => ({
  file: "pair.ts",
  args: ["--members", String(members), "--clients", clients, "--rounds", "3", "--seconds", "2"],
  reference: "etcd",
  rowsOf: (lines) =>
    lines.flatMap((line) => {
      const { ours, other, call } = line as { ours: Fields; other: Fields; call: string };
      const what = `${call}, ${members === 1 ? "one member" : "three members"}, ${line["clients"]} clients`;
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
const versusGoals = (file: string): Benchmark => ({
  file,
  args: [],
  reference: "goal",
  rowsOf: (lines) =>
    lines.map((line) => {
      const row = { what: String(line["what"]), unit: String(line["unit"]), ours: numberOf(line, "value") };
      const { atLeast, atMost } = line;
      if (typeof atLeast === "number") return { ...row, reference: atLeast, ratio: row.ours / atLeast };
      return typeof atMost === "number" ? { ...row, reference: atMost, ratio: atMost / row.ours } : row;
    }),
});

const checking: Benchmark = {
  file: "checking.ts",
  args: ["100000", "--json"],
  reference: "goal",
  rowsOf: ([figures = {}]) => {
    const ours = numberOf(figures, "checkMs");
    const what = "linearizability of 100,000 operations with revisions";
    return [{ what, unit: "ms", ours, reference: 40, ratio: 40 / ours }];
  },
};

const programs: Benchmark = {
  file: "simulate.ts",
  args: [],
  reference: "goal",
  rowsOf: (lines) =>
    lines.map((line) => {
      const row = { what: String(line["what"]), unit: "ms", ours: numberOf(line, "wallMs") };
      const { goalMs } = line;
      return typeof goalMs === "number" ? { ...row, reference: goalMs, ratio: goalMs / row.ours } : row;
    }),
};

/** Keeps the rows whose "what, unit" matches. */
const only = (pattern: RegExp, benchmark: Benchmark): Benchmark => ({
  ...benchmark,
  rowsOf: (lines) => benchmark.rowsOf(lines).filter(({ what, unit }) => pattern.test(`${what}, ${unit}`)),
});

/** Short runs of the situations that users meet most. */
const mainRows: readonly Benchmark[] = [
  versusEtcd("one-client.ts"),
  only(/calls\/s/, load(3, "64")),
  only(/^(memory|SIGKILL).* keys/, versusEtcd("large.ts", "--restarts", "5")),
  only(/caught up, ms/, versusEtcd("catch-up.ts", "--rounds", "1")),
];

// Each leaves out what the main rows measure, so that a figure stands once.
const benchmarks: { readonly [name: string]: Benchmark } = {
  "load on one member": load(1),
  "load on three members": only(/^(?!put.* 1 clients|.* 64 clients, calls\/s)/, load(3)),
  watchers: versusEtcd("watchers.ts"),
  "late watches": versusEtcd("late-watch.ts", "--revisions", "50000", "--rounds", "1"),
  "million keys": versusEtcd("large.ts", "--keys", "1000000", "--restarts", "1"),
  Kubernetes: versusEtcd("kubernetes.ts"),
  "cluster start": versusEtcd("start.ts"),
  commands: versusEtcd("commands.ts"),
  recovery: versusEtcd("recovery.ts"),
  "catch-up": only(/longest pause/, versusEtcd("catch-up.ts")),
  "slow link": versusEtcd("slow-link.ts"),
  "API v2": versusEtcd("api-v2.ts"),
  failover: versusEtcd("failover.ts", "--freezes", "0"),
  "frozen leader": versusEtcd("failover.ts", "--kills", "0", "--ends", "0"),
  snapshot: versusEtcd("snapshot.ts"),
  responsiveness: { file: "responsiveness.ts", args: ["--rounds", "1"], reference: "goal", rowsOf: compared },
  simulator: versusGoals("cost/scopes.ts"),
  "simulator on two cores": versusGoals("cost/campaign.ts"),
  "etcd in the simulator": versusGoals("simulated-etcd.ts"),
  "Go server": versusGoals("go-server.ts"),
  "search of a Go server": versusGoals("go-search.ts"),
  "native servers": versusGoals("native-servers.ts"),
  "cost of native runs": versusGoals("native-cost.ts"),
  "faultline crash": versusGoals("crash.ts"),
  "faults at every point": versusGoals("points.ts"),
  "runs of services": versusGoals("services.ts"),
  "searches of services": versusGoals("service-searches.ts"),
  containers: versusGoals("containers.ts"),
  "unpacking of images": versusGoals("unpacking.ts"),
  "Go package": versusGoals("go-package.ts"),
  "cost of an event": only(/: total|% of a run/, versusGoals("cost/event.ts")),
  "cost of a request": only(/: total/, versusGoals("cost/request.ts")),
  drills: versusGoals("drill.ts"),
  "proxy of faultline run": versusGoals("proxy.ts"),
  shrinking: versusGoals("shrinking.ts"),
  "report page": versusGoals("page.ts"),
  "programs in virtual time": programs,
  checking,
  transactions: versusGoals("transactions.ts"),
  "history files": versusGoals("history-files.ts"),
};

const commandOf = ({ file, args }: Benchmark): string => ["node --import tsx", `test/bench/${file}`, ...args].join(" ");

/** Runs one benchmark and prints its rows. */
function measure(benchmark: Benchmark): readonly Row[] {
  const { file, args, rowsOf } = benchmark;
  process.stderr.write(`${commandOf(benchmark)} …\n`);
  const path = join(import.meta.dirname, file);
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--import", "tsx", path, ...args], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${file} ended with ${status}:\n${stderr}`);
  const lines = stdout.trim().split("\n");
  const rows = rowsOf(lines.map((line): Fields => JSON.parse(line)));
  for (const { what, unit, ours, reference, ratio } of rows) {
    printLine(`${what}, ${unit}`, [formatNumber(ours), formatNumber(reference), ratio?.toFixed(2) ?? ""]);
  }
  return rows;
}

function printLine(title: string, cells: readonly string[]): void {
  process.stdout.write(`${title.padEnd(92)}${cells.map((cell) => cell.padStart(12)).join("")}\n`);
}

/** The minor number of a release of etcd 3. */
const minorOf = (release: string): number => Number(/\b3\.(\d+)/.exec(release)?.[1]);

/** Returns the heading of the reference's column. */
function referenceOf(name: string): string {
  if (benchmarks[name]?.reference === "goal") return "goal";
  const release = stockRelease();
  if (name !== "API v2" && minorOf(release) < minorOf(etcdVersion)) {
    process.stderr.write(`${release} is older than etcd ${etcdVersion}; set FAULTLINE_ETCD to the newest release\n`);
  }
  return release;
}

function run(name: string): void {
  const referenceName = referenceOf(name);
  if (name === "API v2" && minorOf(referenceName) >= 6) {
    process.stderr.write(`skipping "${name}", which ${referenceName} lacks; set FAULTLINE_ETCD to etcd 3.5 for it\n`);
    return;
  }
  printLine(name, ["Faultline", referenceName, "ratio"]);
  const benchmark = benchmarks[name];
  const command = benchmark === undefined ? "npm run bench -- --quick" : commandOf(benchmark);
  const rows = (benchmark === undefined ? mainRows : [benchmark]).flatMap(measure);
  writeSection({ name, command, referenceName, rows });
}

const { values } = parseArgs({ options: { only: { type: "string" }, quick: { type: "boolean", default: false } } });
if (values.quick && values.only !== undefined) throw new Error("give --quick or --only, not both");
const names = [mainSection, ...Object.keys(benchmarks)];
const chosen = values.quick ? [mainSection] : (values.only?.split(",") ?? names);
const unknown = chosen.find((name) => !names.includes(name));
if (unknown !== undefined) throw new Error(`no benchmark is named "${unknown}"; there are: ${names.join(", ")}`);
for (const name of chosen) run(name);
