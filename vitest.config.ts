import { defineConfig } from "vitest/config";

/** Tests that start processes, simulate whole clusters or search exhaustively. All others are quick. */
const slow = [
  "test/*.test.ts",
  "test/{chaos,compat,contract,differential,exhaustive,planted}/**/*.test.ts",
  "test/sim/**/*.test.ts",
  "test/reports/**/*.test.ts",
];
/** Complete end-to-end suites, which only `npm run test:long` runs. */
const long = "test/**/*.long.test.ts";
const all = "test/**/*.test.ts";

export default defineConfig({
  test: {
    globalSetup: "./test/kit/build.ts",
    testTimeout: 300_000,
    hookTimeout: 300_000,
    // Bundles of reproductions are compiled already, see test/planted/run-reproduction.ts.
    server: { deps: { external: [/\.tsbuild\/reproductions\//] } },
    // Tests with real processes mostly wait, so more of them than cores run at a time.
    maxWorkers: 4,
    reporters: ["default", "./test/kit/plain-reporter.ts"],
    projects: [
      { extends: true, test: { name: "slow", include: slow, exclude: [long] } },
      { extends: true, test: { name: "quick", include: [all], exclude: [...slow, long] } },
      { extends: true, test: { name: "long", include: [long] } },
    ],
  },
});
