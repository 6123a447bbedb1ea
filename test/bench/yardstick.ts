/*
 * Estimates how many bugs of the tuning servers one search finds. test/planted/README.md explains the method.
 *
 *     npm run build && node test/bench/yardstick.ts [OPTION]...
 *
 *     --set NAME...      the servers, as folders of test/planted; default: all
 *     --cpu-s N          the CPU time of one search; default: 30. Saved runs can also be scored for a shorter time
 *     --seed N...        the first seed of each search; default: 1000001, 2000001 and 3000001
 *     --release FOLDER   measures the search of that built checkout, on the servers of this one
 *     --save FILE        writes the runs as JSON
 *     --load FILE...     scores saved runs, and runs nothing
 *     --against FILE...  also prints the difference to these saved runs
 *
 * Repeat an option with "..." for each value. The exit code is 1 if a correct server has failed.
 */
import { fork } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { failuresOf, reportOf } from "./yardstick/report.ts";
import type { Order } from "./yardstick/runner.ts";
import { setNames, tuningSet } from "./yardstick/sets.ts";
import type { Measurement } from "./yardstick/statistics.ts";

const { values } = parseArgs({
  options: {
    set: { type: "string", multiple: true, default: setNames },
    "cpu-s": { type: "string", default: "30" },
    seed: { type: "string", multiple: true, default: ["1000001", "2000001", "3000001"] },
    release: { type: "string", default: join(import.meta.dirname, "../..") },
    save: { type: "string" },
    load: { type: "string", multiple: true },
    against: { type: "string", multiple: true, default: [] },
  },
});
const sets = values.set.map(tuningSet);
const searchS = positiveInteger("--cpu-s", values["cpu-s"]);
const firstSeeds = values.seed.map((text) => positiveInteger("--seed", text));

const others = values.against.flatMap(load);
const measurements = values.load?.flatMap(load) ?? (await measureAll());
const failures = measurements.flatMap(failuresOf);
console.log([...reportOf(measurements, others, searchS), ...failures].join("\n"));
process.exitCode = failures.length > 0 ? 1 : 0;

async function measureAll(): Promise<Measurement[]> {
  const done: Measurement[] = [];
  // A wrong path should fail before the work, and an earlier file should survive until there is a result.
  if (values.save !== undefined) writeFileSync(values.save, "", { flag: "a" });
  for (const set of sets) {
    done.push(await measureApart({ root: resolve(values.release), set: set.name, searchS, firstSeeds }));
    if (values.save !== undefined) writeFileSync(values.save, JSON.stringify(done));
  }
  return done;
}

function measureApart(order: Order): Promise<Measurement> {
  const runner = fork(join(import.meta.dirname, "yardstick/runner.ts"));
  runner.send(order);
  return new Promise((fulfil, reject) => {
    runner.once("message", (measurement: Measurement) => fulfil(measurement));
    runner.once("close", (code) => reject(new Error(`the measurement of ${order.set} has ended with ${code}`)));
  });
}

function load(path: string): Measurement[] {
  const saved: Measurement[] = JSON.parse(readFileSync(path, "utf8"));
  const short = saved.find((it) => it.searchS < searchS);
  if (short !== undefined) throw new Error(`${path} has shorter searches: give --cpu-s ${short.searchS} or less`);
  return saved.filter(({ set }) => values.set.includes(set));
}

function positiveInteger(option: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${option} ${text}: give a whole number above 0`);
  return Number(text);
}
