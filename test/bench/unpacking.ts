/*
 * Measures the unpacking of an image with 1 GB in 50,000 files, and its later uses. It needs Debian's umoci and skopeo,
 * and 3 GB in the temporary folder.
 *
 *     npm run build && node test/bench/unpacking.ts
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeImage } from "../kit/images.ts";
import { printFigure } from "./cost/figure.ts";
import { requireNeedsOf } from "./needs.ts";

requireNeedsOf(import.meta.filename);

const work = mkdtempSync(join(tmpdir(), "faultline-bench-"));
const modules = new URL("../../dist/sim/linux/images", import.meta.url);
// The peak of getrusage(2) would include the parent's memory.
const program = `
  import { readFileSync } from "node:fs";
  import { nodeAt, openImage } from "${modules}/image.js";
  import { prepareImages } from "${modules}/prepare.js";
  import { ownPlatform } from "${modules}/../../targets/folder/compose/platform.js";
  const cpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  const digests = await prepareImages({ platform: ownPlatform, folder: ".", wanted: [{ service: "app", name: "app" }], onNote() {} });
  const prepareMs = cpuMs();
  if (!nodeAt(openImage(digests.get("app")).root, "/lib/7/file-7")) throw new Error("the image lacks a file");
  const peakKiB = /VmHWM:\\s*(\\d+)/.exec(readFileSync("/proc/self/status", "utf8"))[1];
  console.log(JSON.stringify({ prepareMs, openMs: cpuMs() - prepareMs, megabytes: peakKiB * 1024 / 1e6 }));
`;

function measure(form: string): { prepareMs: number; openMs: number; megabytes: number } {
  const options = { cwd: join(work, form), env: { FAULTLINE_CACHE: join(work, "cache"), PATH: work } };
  return JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", program], options).toString());
}

/** A third of the bytes is random, so that the layers shrink about as much as those of programs. */
function contentOf(sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes);
  for (let at = 0; at < sizeBytes; at += 12_000) randomBytes(4_000).copy(bytes, at);
  return bytes;
}

try {
  const content = contentOf(500e6);
  const small = Array.from({ length: 50_000 }, (_, at) => [
    `lib/${at % 2_000}/file-${at}`,
    { content: content.subarray(at * 1e4, (at + 1) * 1e4) },
  ]);
  writeImage(join(work, "gzip/images"), "app", { layers: [Object.fromEntries(small), { large: { content } }] });
  mkdirSync(join(work, "zstd"));
  execFileSync("skopeo", ["copy", "--dest-compress-format=zstd", "oci:gzip/images:app", "oci:zstd/images:app"], {
    cwd: work,
  });
  for (const form of ["gzip", "zstd"]) {
    rmSync(join(work, "cache"), { recursive: true, force: true });
    const [{ megabytes, prepareMs }, what] = [measure(form), `unpacking 1 GB in 50,000 files, ${form}`];
    printFigure({ what, unit: "MB of memory", value: megabytes });
    printFigure({ what, unit: "CPU s", value: prepareMs / 1000 });
  }
  const { prepareMs, openMs } = measure("zstd");
  printFigure({ what: "a new process finds that image in the cache", unit: "CPU ms", value: prepareMs });
  printFigure({ what: "a thread opens that image", unit: "CPU ms", value: openMs });
} finally {
  rmSync(work, { recursive: true, force: true });
}
