/*
 * Exact replay of native guests: a static program has the same digest on every computer. `.ci/run` runs this file.
 * After a deliberate change of the simulator, FAULTLINE_REWRITE=1 records the digest again.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { nativeBuildsOf } from "../../../sim/targets/store/store-builds.ts";
import { buildMsMax, whyNoGo } from "../go/go.ts";
import { whyNotNative, whyNotOn } from "./native.ts";

const recordPath = join(import.meta.dirname, "static/digest.txt");

test("a static program repeats its recorded digest", { timeout: buildMsMax }, async ({ skip }) => {
  const reason = whyNotNative() ?? whyNotOn("x86-64") ?? whyNoGo();
  skip(reason !== undefined, reason);
  vi.stubEnv("CGO_ENABLED", "0");
  onTestFinished(() => void vi.unstubAllEnvs());
  const built = await nativeBuildsOf(import.meta.filename, { static: "./static" });
  const commands = [{ words: ["static"], builds: new Map(built.map(({ command, path }) => [command, path])) }];
  const machine = machineWithData();
  const { exitCode, lines } = runAlone(machine, (start) => new NativeGuest({ ...start, commands }), 60_000);
  expect([exitCode, lines.length], lines.join("\n")).toEqual([0, 6]);
  const digest = `${machine.timeline.digest}\n`;
  if (process.env["FAULTLINE_REWRITE"] === "1") writeFileSync(recordPath, digest);
  expect(digest).toBe(readFileSync(recordPath, "utf8"));
});
