/*
 * Measures the CPU time of `vitest run` in the README's example of nodes, until it has printed its shrunk failure. Each seed
 * of fast-check gets a new project and an empty cache. The packages come from this checkout, so nothing is installed.
 *
 *     npm run build && node test/bench/readme-example.ts
 */

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { cpuS } from "./cost/cpu-time.ts";
import { printFigure } from "./cost/figure.ts";

const root = join(import.meta.dirname, "../..");

/**
 * Node loads Faultline itself, as it does for an installed package. vitest does not wait for a forked worker, whose time
 * would then be missing, so the test gets a thread.
 */
const configuration = `export default {
  test: { pool: "threads", setupFiles: ["./seed.js"], server: { deps: { external: [/\\/(dist|chaos)\\//] } } },
};`;

function cpuSecondsOf(seed: number): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), "faultline-readme-"));
  const cwd = folder.path;
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(root, join(cwd, "node_modules/faultline"));
  for (const name of ["node_modules/vitest", "node_modules/fast-check"]) symlinkSync(join(root, name), join(cwd, name));
  writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
  writeFileSync(join(cwd, "vitest.config.js"), configuration);
  writeFileSync(join(cwd, "seed.js"), `import * as fc from "fast-check"; fc.configureGlobal({ seed: ${seed} });`);
  const env = { ...process.env, FAULTLINE_CACHE: join(cwd, "cache"), NO_COLOR: "1" };
  const options = { cwd, env, encoding: "utf8", stdio: "pipe" } as const;
  execFileSync(process.execPath, [join(root, "dist/faultline.js"), "init", "--in-process", "register"], options);
  const beforeS = cpuS();
  const { stderr } = spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", "run"], options);
  assert.match(stderr, /failure {2}stale read.*shrunk +from/s);
  return cpuS() - beforeS;
}

const [, median = assert.fail()] = [1, 2, 3].map(cpuSecondsOf).sort((a, b) => a - b);
printFigure({
  what: "from the start of vitest to the shrunk failure",
  unit: "CPU s, median of 3 seeds",
  value: median,
});
