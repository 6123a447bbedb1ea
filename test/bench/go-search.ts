/*
 * Measures how many runs a search of the example `raft-kv` makes in a CPU minute, as a user starts it. The time includes
 * the start of the command, the trial and V8's compilers, but not the compilation of the server.
 *
 *     npm run build && node --import tsx test/bench/go-search.ts [--search-runs 200]
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { faultlineCommand } from "../../chaos/cluster/programs.ts";
import { guestOfTarget } from "../../sim/campaign/guest-targets.ts";
import { raftKvFolder } from "../real-bugs/raft-kv-mistakes.ts";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const { values } = parseArgs({ options: { "search-runs": { type: "string", default: "200" } } });
const target = join(raftKvFolder, "kv.ts");
await guestOfTarget(target);

const before = cpuS();
const { command, args } = faultlineCommand(
  "sim",
  "--target",
  target,
  "--search-runs",
  values["search-runs"],
  "--jobs",
  "1",
  "--no-shrink",
  "--drills",
  "0",
);
const { status, stderr } = spawnSync(command, args, { encoding: "utf8" });
// The Raft library of the example has bugs, which a search may find.
if (status !== 0 && status !== 1) throw new Error(`the search ended with ${status}:\n${stderr}`);
const value = (60 * Number(values["search-runs"])) / (cpuS() - before);
printFigure({ what: "a search of the example", unit: "runs a CPU minute", value });
