/*
 * Runs a member, and appends the ranges of code that it has run to a file in DIRECTORY/ranges. NODE_V8_COVERAGE writes
 * only at an orderly exit, and a drill kills most of its members. unrun-lines.ts copies this file into that directory.
 */
import { appendFileSync } from "node:fs";
import { Session } from "node:inspector";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";

const directory = dirname(fileURLToPath(import.meta.url));
const session = new Session();
session.connect();
session.post("Profiler.enable");
session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });

function save() {
  session.post("Profiler.takePreciseCoverage", (error, taken) => {
    if (error) throw error;
    const own = taken.result.filter(({ url }) => /\/dist\/(core|chaos\/member)\//.test(url));
    appendFileSync(`${directory}/ranges/${process.pid}.jsonl`, `${JSON.stringify(own)}\n`);
  });
}
setInterval(save, 400).unref();
process.on("exit", save);

const { run } = await import("./dist/chaos/cli/etcd/etcd.js");
process.exit(await run(process.argv.slice(2)));
