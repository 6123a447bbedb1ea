/*
 * Services in Python, Node and Java, from images of this computer's programs.
 */
import assert from "node:assert";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { programNamed } from "../../../../chaos/cluster/programs.ts";
import { layerOfHost, writePaymentExample } from "../../../kit/host-images.ts";
import { whyNoImages, writeImage } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { searched } from "../../targets/folder/folders.ts";
import { folderWith } from "../../targets/folder/scripts.ts";
import { whyNotNative } from "../native.ts";

const nobody = 65_534;
const faultline = join(import.meta.dirname, "../../../../dist/faultline.js");

/** Runs Faultline with an empty cache, and never as root. */
function runIn(cwd: string, line: string): string {
  const uid = process.getuid?.() === 0 ? nobody : undefined;
  if (uid !== undefined) execFileSync("chown", ["-R", `${uid}`, cwd]);
  const env = { ...process.env, HOME: cwd, TMPDIR: cwd, FAULTLINE_CACHE: join(cwd, "cache") };
  const { output } = spawnSync(process.execPath, [faultline, ...line.split(" ")], { cwd, env, uid, gid: uid });
  return output.join("");
}

/** The server answers with the number of earlier requests, which it keeps in a file without a sync. */
async function causesOfCounter(paths: readonly string[], command: readonly string[]): Promise<readonly string[]> {
  const ask = "curl -fsS --retry 30 --retry-all-errors --retry-delay 2 http://counter:8000/";
  const folder = folderWith({
    "compose.json": JSON.stringify({ services: { counter: { image: "app:1", command } } }),
    singleton_driver_count: ask,
    eventually_counted: `[ "$(${ask})" != 0 ] || { echo the count is lost; exit 1; }`,
  });
  writeImage(join(folder, "images"), "app:1", { layers: [layerOfHost(paths)] });
  const others = "kill+pause+partition+longOutage+recovery+failedWrite+failedSync+fullDisk";
  const { causes, doubts } = await searched(`${folder}:except=${others}`, { runsMax: 6 });
  return [...causes, ...doubts];
}

const lostCount = [expect.stringContaining("the count is lost, after a power loss")];
const lack = whyNotNative() ?? whyNoImages();

describe.skipIf(lack)(`services from images${lack ? ` (${lack})` : ""}`, () => {
  test("an ordinary user finds the bug of payment, and replays it in another folder", () => {
    const [first, second] = [temporaryFolder(), temporaryFolder()];
    writePaymentExample(join(first, "payment"));
    const found = runIn(first, "sim --target ./payment/compose.json --jobs 1 --no-keep-going --no-shrink --out out");
    expect(found).toContain("the card is charged 2 times for one order");
    const run = `out/${readdirSync(join(first, "out")).find((name) => name.startsWith("folder-faults"))}`;
    const [digest] = /"digest": ?"\w+"/.exec(readFileSync(join(first, run, "verdict.json"), "utf8")) ?? [];
    assert(digest !== undefined);
    for (const name of ["payment", run]) cpSync(join(first, name), join(second, name), { recursive: true });
    rmSync(first, { recursive: true });
    expect(runIn(second, `replay ${run}/plan.json --json`)).toContain(digest.replace(" ", ""));
  });

  test("a power loss takes the file of a server in Node", async () => {
    const source = `http.createServer((_, reply) => {
      fs.appendFileSync("/count", "x");
      reply.end(String(fs.statSync("/count").size - 1));
    }).listen(8000)`;
    expect(await causesOfCounter([process.execPath], [process.execPath, "-e", source])).toEqual(lostCount);
  });

  test("a power loss takes the file of a server in Java", async ({ skip }) => {
    const compiler = programNamed("javac") ?? skip("no JDK is installed");
    const [home, classes] = [join(realpathSync(compiler), "../.."), temporaryFolder()];
    execFileSync(compiler, ["-d", classes, join(import.meta.dirname, "Counter.java")]);
    const java = join(home, "bin/java");
    const paths = [java, join(home, "conf"), join(home, "lib"), classes];
    expect(await causesOfCounter(paths, [java, "-cp", classes, "Counter"])).toEqual(lostCount);
  });
});
