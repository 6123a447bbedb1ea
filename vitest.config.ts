import { defineConfig } from "vitest/config";
import { compiledSources } from "./test/kit/compiled-sources.ts";
import { LongestFirst } from "./test/kit/longest-first.ts";
import { waitMsMax } from "./test/kit/wait-until.ts";

/** Tests that start processes, simulate whole clusters or search exhaustively. All others are quick. */
const slow = [
  "test/*.test.ts",
  "test/{chaos,compat,contract,differential,exhaustive,package,planted}/**/*.test.ts",
  "test/sim/**/*.test.ts",
  "test/reports/**/*.test.ts",
];
/**
 * Files that need a process of their own, because they replace timers or other built-in functions, or keep much memory.
 * All other files share their workers, so that each worker loads and optimizes the product only once.
 */
const isolated = [
  "test/sim/program/*.test.ts",
  "test/sim/guest/{etcd,go-packages,limits}.test.ts",
  "test/chaos/member/{commit-notices,floods,reserve-retries,slow-link}.test.ts",
  "test/planted/reproductions.test.ts",
  "test/server/idle-load.test.ts",
];
/** Complete end-to-end suites, which only `npm run test:long` runs. */
const long = "test/**/*.long.test.ts";
const all = "test/**/*.test.ts";

export default defineConfig({
  plugins: [compiledSources],
  test: {
    globalSetup: "./test/kit/build.ts",
    setupFiles: "./test/kit/setup.ts",
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: waitMsMax } },
    // Node loads the compiled product itself.
    server: { deps: { external: [/\/dist\/.*\.js$/] } },
    // A test ends before inlining has paid for its compile time. A larger young generation saves a tenth of the time.
    execArgv: ["--no-turbo-inlining", "--min-semi-space-size=32", "--max-semi-space-size=32"],
    // Tests with real processes mostly wait, so more of them than cores run at a time.
    maxWorkers: 6,
    sequence: { sequencer: LongestFirst },
    reporters: ["default", "./test/kit/plain-reporter.ts"],
    projects: [
      { extends: true, test: { name: "slow", include: slow, exclude: [...isolated, long], isolate: false } },
      { extends: true, test: { name: "isolated", include: isolated, exclude: [long] } },
      { extends: true, test: { name: "quick", include: [all], exclude: [...slow, ...isolated, long], isolate: false } },
      { extends: true, test: { name: "long", include: [long] } },
    ],
  },
});
