/*
 * Store files for tests, and drills on them.
 */
import { execFile, spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { expect } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

/** Runs `faultline drill` in a new folder with these files. It must leave no temporary file and no process. */
export async function drill(args: string, files: { readonly [name: string]: string }) {
  const [cwd, TMPDIR] = [temporaryFolder(files), temporaryFolder()];
  const words = [builtProgram, "drill", ...args.split(" "), "--out", "out"];
  const result = await new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve) => {
    const child = execFile(
      process.execPath,
      words,
      { cwd, env: { ...process.env, TMPDIR } },
      (_error, stdout, stderr) => resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
  expect(readdirSync(TMPDIR)).toEqual([]);
  await expect
    .poll(() => spawnSync("sh", ["-c", `grep -ls ${TMPDIR} /proc/[0-9]*/environ`]).stdout.toString())
    .toBe("");
  return { ...result, cwd };
}

/** A store whose data lies in the file's own process. `more` begins in line 9, and replaces its parts. */
export const storeFile = (more: string): string => `import { setting, store } from "faultline";
const data = new Map<string, string>();
export default store({ ...{
  nodes: 1, ports: ["client"], promises: ["linearizable-writes", "linearizable-reads", "durable"],
  limits: { startMs: 120_000 }, failoverMs: 5_000, start: () => ["sh", "-c", "echo last words; exec sleep 999"], connect: () => data,
  read: (map, key) => map.get(key),
  write: (map, key, value) => map.set(key, value),
  },
  ${more}
});`;

/** The files of a scenario `s` with these faults on a sole node. */
export const scenarioWith = (faults: string) => ({
  "faults.ts": `import { at, scenario, workload } from "faultline";
export default scenario({
  name: "s", cluster: { voters: 1 }, faults: [${faults}], durationMs: 600,
  workload: workload({ clients: 2, operationsPerSecond: 60, operations: { put: 1, get: 1 } }),
});`,
});
