/*
 * Compares the example `payment` from an image with the same example from its Procfile. It needs Debian's umoci and python3.
 *
 *     npm run build && node test/bench/containers.ts
 */
import assert from "node:assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writePaymentExample } from "../kit/host-images.ts";
import { waitUntil } from "../kit/wait-until.ts";
import { printFigure } from "./cost/figure.ts";
import { costsInTurns } from "./folder-costs.ts";
import { requireNeedsOf } from "./needs.ts";
import { cpuMs } from "./servers.ts";

requireNeedsOf(import.meta.filename);

const build = join(import.meta.dirname, "../..");
const cwd = mkdtempSync(join(tmpdir(), "faultline-bench-containers-"));
const folder = join(cwd, "payment");
const target = join(folder, "compose.json");

try {
  writePaymentExample(folder);
  await costOfStart();
  printFigure({ what: "a second command, until its first run begins", unit: "CPU s", value: await costOfStart() });
  const [ofProcfile, ofImage] = await costsInTurns([folder, target], 20);
  assert(ofProcfile && ofImage);
  printFigure({ what: "a run of payment from its Procfile", unit: "CPU s", value: ofProcfile.cpuS });
  printFigure({ what: "a run of payment from an image", unit: "CPU s", value: ofImage.cpuS });
} finally {
  rmSync(cwd, { recursive: true, force: true });
}

/** The first run has begun when the command has printed its world, and has a guest as its child. */
async function costOfStart(): Promise<number> {
  const words = [
    join(build, "dist/faultline.js"),
    "sim",
    "--target",
    target,
    "--search-runs",
    "1",
    "--search-s",
    "600",
    "--jobs",
    "1",
  ];
  const command = spawn(process.execPath, words, { cwd });
  const [{ pid }, ended] = [command, once(command, "close")];
  assert(pid !== undefined);
  let output = "";
  for (const stream of [command.stdout, command.stderr]) stream.on("data", (text) => (output += text));
  const hasChild = (thread: string) => readFileSync(`/proc/${pid}/task/${thread}/children`).length > 0;
  await waitUntil(
    () => /^note +a search/m.test(output) && readdirSync(`/proc/${pid}/task`).some(hasChild),
    "the first run",
  );
  const costS = cpuMs({ pid }) / 1_000;
  await ended;
  assert.match(output, /^holds +1 run,/m);
  return costS;
}
