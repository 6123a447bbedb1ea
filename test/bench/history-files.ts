/*
 * Measures `faultline check` on a large file of each format: its CPU time relative to a process that only reads the
 * lines and parses them, and its peak memory relative to the size of the file. EDN and log lines have no parser in Node,
 * so their reference is `JSON.parse` of the same events.
 *
 *     npm run build && npx tsx test/bench/history-files.ts [OPERATIONS [FORMAT…]]
 */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { printFigure } from "./cost/figure.ts";
import { history } from "./history-load.ts";

const operations = Number(process.argv[2] ?? 1_000_000);
const folder = mkdtempSync(join(tmpdir(), "faultline-bench-"));

interface Event {
  readonly index: number;
  readonly time: number;
  readonly type: string;
  readonly process: number;
  readonly f: string;
  readonly value: unknown;
}

/** Ten clients call at once, on registers that get 200 operations each. */
function* jepsenEvents(): Generator<Event> {
  let [index, value] = [0, 0];
  for (let first = 0; first < operations; first += 10) {
    const key = Math.floor(first / 200);
    const calls = Array.from({ length: 10 }, (_, process) => {
      const [from, f] = [value, process === 0 ? "write" : process % 3 === 0 ? "cas" : "read"];
      if (f !== "read") value = (first / 10 + 2 * process) % 5;
      return { process, f, ok: f === "cas" ? [from, value] : value };
    });
    for (const type of ["invoke", "ok"]) {
      for (const { process, f, ok } of calls) {
        yield {
          index,
          time: 1e5 * index++,
          type,
          process,
          f,
          value: [key, type === "invoke" && f === "read" ? null : ok],
        };
      }
    }
  }
}

const ednOf = (value: unknown): string => JSON.stringify(value).replaceAll(",", " ").replace("null", "nil");

function write<Item>(name: string, items: Iterable<Item>, lineOf: (item: Item) => string): string {
  const path = join(folder, name);
  let lines: string[] = [];
  for (const item of items) {
    if (lines.push(`${lineOf(item)}\n`) < 10_000) continue;
    appendFileSync(path, lines.join(""));
    lines = [];
  }
  appendFileSync(path, lines.join(""));
  return path;
}

const usage = join(folder, "usage.cjs");
writeFileSync(usage, 'process.on("exit", () => console.error(JSON.stringify(process.resourceUsage())));');

function measure(...args: string[]): { readonly cpuMs: number; readonly bytes: number } {
  const { status, stdout, stderr } = spawnSync(process.execPath, ["-r", usage, ...args], { encoding: "utf8" });
  if (status !== 0) throw new Error(stdout + stderr);
  const { userCPUTime, systemCPUTime, maxRSS }: NodeJS.ResourceUsage = JSON.parse(stderr);
  return { cpuMs: (userCPUTime + systemCPUTime) / 1_000, bytes: maxRSS * 1_024 };
}

const parser = 'readline.createInterface({ input: fs.createReadStream(process.argv[1]) }).on("line", JSON.parse)';
const load = {
  operations,
  clients: 10,
  keys: 10_000,
  unknownPermille: 0,
  watch: false,
  revisions: true,
  staleReads: 0,
};

try {
  const json = write("history.json", jepsenEvents(), (event) => JSON.stringify(event));
  const jsonMs = measure("-e", parser, json).cpuMs;
  const files: { readonly [format: string]: () => string } = {
    json: () => json,
    edn: () =>
      write("history.edn", jepsenEvents(), ({ index, time, type, process, f, value }) => {
        return `{:index ${index}, :time ${time}, :type :${type}, :process ${process}, :f :${f}, :value ${ednOf(value)}}`;
      }),
    txt: () =>
      write("history.txt", jepsenEvents(), (one) => `${one.process}\t:${one.type}\t:${one.f}\t${ednOf(one.value)}`),
    faultline: () => write("history.jsonl", history(7, load), (event) => JSON.stringify(event)),
  };
  for (const [format, fileOf] of Object.entries(files)) {
    if (process.argv.length > 3 && !process.argv.includes(format)) continue;
    const path = fileOf();
    const parseMs = format === "faultline" ? measure("-e", parser, path).cpuMs : jsonMs;
    const { cpuMs, bytes } = measure(join(import.meta.dirname, "../../dist/faultline.js"), "check", path);
    const what = `check of ${operations} operations, ${format}`;
    printFigure({ what: `${what}: CPU time by that of parsing`, unit: "×", value: cpuMs / parseMs, atMost: 3 });
    printFigure({
      what: `${what}: memory by size of the file`,
      unit: "×",
      value: bytes / statSync(path).size,
      atMost: 4,
    });
  }
} finally {
  rmSync(folder, { recursive: true });
}
