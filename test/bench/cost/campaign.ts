/*
 * Measures `faultline sim mixed-everything` on two threads, by the wall clock. Unlike scopes.ts, it includes the start, the
 * messages between threads, and the competition of both threads with V8's compiler. It reports each half of the seeds.
 * Most runs of `mixed-everything` are short. The first half of the campaign on two cores includes V8's compilation on both
 * threads. The share of the checks is that of a long campaign, which checks several histories together.
 *
 *     npm run build && node --import tsx test/bench/cost/campaign.ts
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { root } from "../servers.ts";
import { printFigure } from "./figure.ts";

const runsInHalf = 15_000;
const args = ["sim", "mixed-everything", "--seeds", `${2 * runsInHalf}`, "--jobs", "2", "--json"];

const child = spawn(process.execPath, [join(root, "dist/faultline.js"), ...args], {
  stdio: ["ignore", "pipe", "inherit"],
});
const closed = once(child, "close");

let runs = 0;
let half = { startedMs: performance.now(), events: 0 };
for await (const line of createInterface(child.stdout)) {
  const run: { readonly events: number } = JSON.parse(line);
  runs += 1;
  half.events += run.events;
  if (runs % runsInHalf !== 0) continue;
  const seconds = (performance.now() - half.startedMs) / 1_000;
  const what = `mixed-everything, seeds ${runs - runsInHalf + 1}..${runs}`;
  printFigure({ what, unit: "events/s", value: half.events / seconds, atLeast: 500_000 });
  printFigure({ what, unit: "runs/s", value: runsInHalf / seconds, atLeast: 30 });
  half = { startedMs: performance.now(), events: 0 };
}

const [status] = await closed;
if (status !== 0) throw new Error(`faultline ${args.join(" ")} ended with ${status}`);
