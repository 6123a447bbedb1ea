/*
 * `npm run build`: compiles the sources to `dist`, and then bundles them. Each step is skipped only if it has finished
 * before and all its files are still there. Node runs this file from its source, because `dist` may be missing.
 */
import { spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const bundles = "dist/bundles";
/** The bundles get their place when all are written, so that no command starts from a part of them. */
const draft = "dist/bundles.draft";
/** Has the {@link stateOfBundles} at the end of the last finished build. */
const finishedState = ".tsbuild/bundles.txt";

const compilerRecords = (): string[] => globSync(".tsbuild/*.tsbuildinfo");
const changedMs = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;

/**
 * The compiler trusts the record of a project, and never looks at its output. It writes the record last, so a later
 * output comes from an interrupted run.
 */
function matchesOutput(record: string): boolean {
  const text = readFileSync(record, "utf8");
  const sources = text.match(/(?<="\.\.\/)(?!node_modules\/|\.\.\/)[^"]+(?<!\.d)(?=\.ts")/g) ?? [];
  const outputs = sources.flatMap((source) => [`dist/${source}.js`, `dist/${source}.d.ts`]);
  const recordedMs = statSync(record).mtimeMs;
  return outputs.every((output) => (changedMs(output) ?? Number.POSITIVE_INFINITY) <= recordedMs);
}

/** The times of the bundles, and of all that they are made from. */
const stateOfBundles = (): string =>
  [...compilerRecords(), "node_modules/.package-lock.json", ...globSync(join(bundles, "**"))]
    .map((path) => `${path} ${changedMs(path)}\n`)
    .sort()
    .join("");

function runOrExit(...args: readonly string[]): void {
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

for (const record of compilerRecords()) if (!matchesOutput(record)) rmSync(record);
runOrExit("node_modules/typescript/bin/tsc", "-b");

if (!existsSync(finishedState) || readFileSync(finishedState, "utf8") !== stateOfBundles()) {
  for (const folder of [bundles, draft]) rmSync(folder, { recursive: true, force: true });
  runOrExit("dist/chaos/package/bundler/bundle.js", draft);
  renameSync(draft, bundles);
  writeFileSync(finishedState, stateOfBundles());
}
