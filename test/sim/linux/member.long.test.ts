/*
 * Exact replay of Faultline's whole member. Its digest depends on the installed Node, so two runs are compared with
 * each other. `.ci/run` runs this file.
 */
import { execFile } from "node:child_process";
import { cpSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { bundlePath } from "../../../reports/host/bundles.ts";
import { runBriefly } from "../../../sim/targets/etcd/launch/native.ts";
import { installMember, memberCommandOf } from "../../../sim/targets/etcd/launch/own-member.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";
import { whyNotNative } from "./native.ts";

const scenario = `import { at, scenario, workload } from "faultline";
export default scenario({
  name: "power",
  cluster: { voters: 3, config: { tickMs: 30 } },
  workload: workload({ clients: 2, operationsPerSecond: 20, operations: { put: 2, get: 1 } }),
  faults: [at(400).powerLoss("leader"), at(1200).restart("all"), at(1500).pause("n2"), at(1800).resume("n2")],
  durationMs: 2000,
  settleMs: 100,
});`;

function copyOfPackage(): string {
  const copy = join(temporaryFolder(), "another folder");
  const filter = (path: string): boolean => !/(?:\.map|\.d\.ts)$/.test(path);
  for (const name of ["dist", "package.json"]) cpSync(join(root, name), join(copy, name), { recursive: true, filter });
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  return copy;
}

/** Runs the scenario in a new folder, with an empty cache. */
async function runWith(installation: string, ...target: readonly string[]) {
  const cwd = temporaryFolder({ "power.ts": scenario });
  const words = [join(installation, "dist/faultline.js"), "sim", "--from", "power.ts", "--out", "out", "--json"];
  const env = { ...process.env, FAULTLINE_CACHE: join(cwd, "cache") };
  const { stdout } = await promisify(execFile)(process.execPath, [...words, "--no-shrink", ...target], { cwd, env });
  const { verdict, digest, untested, run } = JSON.parse(stdout.slice(0, stdout.indexOf("\n")));
  const { builds, fileSystem } = JSON.parse(readFileSync(join(cwd, run, "plan.json"), "utf8"));
  return { verdict, digest, untested, builds, fileSystem };
}

test("a run of the member with faults has one digest in the checkout and in a copy of the package", async ({
  skip,
}) => {
  skip(whyNotNative() !== undefined, whyNotNative());
  const [first, second] = await Promise.all([
    runWith(root, "--target", "faultline-native"),
    runWith(copyOfPackage(), "--guest", "native"),
  ]);
  expect(first).toMatchObject({ verdict: "holds", digest: expect.stringMatching(/^\w{16}$/), fileSystem: "posix" });
  expect(first.untested).not.toContainEqual(expect.objectContaining({ name: "leaks" }));
  expect(first.untested).not.toContainEqual(expect.objectContaining({ kind: "fault" }));
  expect(first.builds[0].native.files).toContainEqual({ name: "etcd.cjs", hash: first.builds[0].hash });
  expect(second).toEqual(first);
});

test("the simulated member starts from its bytecode, and writes no cache", ({ skip }) => {
  skip(whyNotNative() !== undefined, whyNotNative());
  const command = memberCommandOf(installMember(readFileSync(bundlePath("etcd"), "utf8")));
  const variables = new Map([...(command.variables ?? []), ["NODE_DEBUG_NATIVE", "COMPILE_CACHE"]]);
  const log = runBriefly({ ...command, variables }, ["--version"]).lines.join("\n");
  expect(log).toContain("etcd.cjs was accepted");
  expect(log).not.toContain("Creating temporary file");
});
