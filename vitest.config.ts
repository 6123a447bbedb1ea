import { join } from "node:path";
import { defineConfig, type ViteUserConfig } from "vitest/config";
import { parseCLI } from "vitest/node";
import { defaultJobs } from "./sim/search/default-jobs.ts";
import { compiledSources } from "./test/kit/compiled-sources.ts";
import { costlyFiles } from "./test/kit/costly-files.ts";
import { filesOfPart, testFiles } from "./test/kit/long-parts.ts";
import { LongestFirst } from "./test/kit/longest-first.ts";
import { filesMatching, whyBuilt } from "./test/kit/single-files.ts";
import { waitMsMax } from "./test/kit/wait-until.ts";
import { workersMax } from "./test/kit/workers.ts";

// The name of a file gives its tier: see test/README.md.
const all = "test/**/*.test.ts";
const real = "test/**/*.real.test.ts";
const long = "test/**/*.long.test.ts";
/**
 * Files that need a process of their own, because they replace timers or other built-in functions, or keep much memory.
 * All other files share their workers, so that each worker loads and optimizes the product only once.
 */
const isolated = [
  "test/sim/targets/client/*.real",
  // The first run of a process must equal the later ones.
  "test/sim/targets/client/same-seed",
  "test/sim/targets/store/{causes,ends,store-moments,stores}",
  "test/sim/node/client/client-sandbox",
  "test/sim/go/go-packages",
  "test/sim/node/in-process/{invariants,stores}",
  "test/sim/linux/each-fault",
  "test/sim/linux/projects",
  "test/sim/linux/stores",
  "test/worlds/languages/matrix",
  "test/worlds/checks/simulated",
  "test/scenarios/run/budget/simulated",
  "test/chaos/member/{commit-notices,reserve-retries,slow-link}",
  "test/planted/reproductions",
  "test/core/server/idle-load",
].map((name) => `${name}{,.real}.test.ts`);
/** These files seed random numbers too. They set no real timers, so they can share workers with each other. */
const programs = "test/sim/targets/client/*.test.ts";
const noEngine = `unix://${join(import.meta.dirname, "no-engine.sock")}`;
const shared = { isolate: false, setupFiles: ["./test/kit/shared-worker.ts"] };

/** `.ci/run` runs two long parts together with the costly files, which keep the other cores busy. */
function longFilesIn(mode: string): string[] {
  if (mode === "file") return [];
  if (mode === "costly") return (["replay", "first-steps"] as const).flatMap(filesOfPart);
  return mode === "long" ? [long, ...filesOfPart("repetitions")] : [long];
}

/** The modes "short" and "costly" divide the first two tiers between them. */
function leftOutIn(mode: string): readonly string[] {
  if (mode === "short") return costlyFiles;
  return mode === "costly" ? testFiles.filter((path) => !costlyFiles.includes(path)) : [];
}

const common = {
  setupFiles: ["./test/kit/setup.ts"],
  // No test may reach a container engine of this computer, or depend on the day on which it runs.
  env: { FAULTLINE_DATE: "2026-01-01", DOCKER_HOST: noEngine, CONTAINER_HOST: noEngine },
  testTimeout: 300_000,
  hookTimeout: 300_000,
  expect: { poll: { timeout: waitMsMax } },
  // Node loads the compiled product itself.
  server: { deps: { external: [/\/dist\/.*\.js$/] } },
  // A test ends before inlining has paid for its compile time. A larger young generation saves a tenth of the time.
  execArgv: ["--no-turbo-inlining", "--min-semi-space-size=32", "--max-semi-space-size=32"],
  // Each file has a core to itself and its processes, so that the suite does not slow down its own members.
  maxWorkers: Math.min(defaultJobs(), workersMax),
  sequence: { sequencer: LongestFirst },
  reporters: ["default", "./test/kit/plain-reporter.ts"],
} satisfies ViteUserConfig["test"];

const withBuild = (mode: string): ViteUserConfig => ({
  plugins: [compiledSources],
  test: {
    globalSetup: "./test/kit/build.ts",
    ...common,
    projects: [
      { extends: true, test: { name: "real", include: [real], exclude: [...isolated, ...leftOutIn(mode)], ...shared } },
      { extends: true, test: { name: "isolated", include: isolated, exclude: [long, ...leftOutIn(mode)] } },
      {
        extends: true,
        test: {
          name: "programs",
          include: [programs],
          exclude: [long, ...isolated, ...leftOutIn(mode)],
          isolate: false,
        },
      },
      {
        extends: true,
        test: {
          name: "quick",
          include: [all],
          exclude: [real, long, programs, ...isolated, ...leftOutIn(mode)],
          ...shared,
        },
      },
      {
        extends: true,
        test: {
          name: "long",
          include: longFilesIn(mode),
          env: { FAULTLINE_REPETITIONS: "full" },
        },
      },
    ],
  },
});

/** The mode "file" builds the product only if a file on the command line needs it. */
function forSingleFiles(): ViteUserConfig {
  const { filter } = parseCLI(["vitest", ...process.argv.slice(2)], { allowUnknownOptions: true });
  const files = filesMatching(filter);
  const [reason] = files.flatMap((path) => whyBuilt(path) ?? []);
  if (reason === undefined) return { test: { ...common, include: files } };
  process.stderr.write(`Building first, because ${reason}.\n`);
  return withBuild("file");
}

export default defineConfig(({ mode }) => (mode === "file" ? forSingleFiles() : withBuild(mode)));
