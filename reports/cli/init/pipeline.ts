/*
 * The workflow for GitHub Actions that `faultline init --ci` writes for the project in the working directory.
 */

import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { isAbsolute, relative, sep } from "node:path";
import { isRecord } from "../../../scenarios/shape.ts";
import { namesStore, readStoreName } from "../../../scenarios/targets/store/store-name.ts";
import { UsageError } from "../../host/exit-code.ts";
import { isReadable } from "../../host/paths.ts";
import { targetWithoutSecrets } from "../../host/secrets.ts";
import { readJsonFile } from "../../host/text-file.ts";

export const pipelinePath = ".github/workflows/faultline.yaml";

/** Without `--no`, npm would download a package of that name if the project lacks it. */
const exec = "npm exec --no --";
const sim = `${exec} faultline sim --target "$TARGET" --known known --accepted accepted-causes`;

/**
 * A search counts its seeds upwards, so the first seeds of two nights lie far apart.
 *
 * @throws UsageError if the workflow could not run in a checkout of this project
 */
export function pipelineOf(storeFile: string, { usesVitest }: { readonly usesVitest: boolean }): string {
  requireTopOfRepository();
  return `name: faultline
on: { pull_request: {}, schedule: [{ cron: "17 2 * * *" }] }
permissions: { contents: read }
env: { TARGET: ${JSON.stringify(targetOf(storeFile))} }
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - { uses: actions/setup-node@v7, with: { node-version: 26 } }
      - run: npm ci
      - if: github.event_name == 'pull_request'
        run: ${usesVitest ? `${exec} vitest run` : "npm test"}
      - if: github.event_name == 'pull_request'
        run: ${sim} --search-s 0
      - if: github.event_name == 'schedule'
        run: ${sim} --search-s 600 --no-keep-going --seed "\${GITHUB_RUN_NUMBER}0000000"
      - if: failure()
        uses: actions/upload-artifact@v7
        with: { name: faultline, path: "reports/out\\nknown", overwrite: true }
`;
}

/** The script that `npm init` writes does not count, because it always fails. */
export function hasTestScript(): boolean {
  const manifest = existsSync("package.json") ? readJsonFile("package.json") : undefined;
  const scripts = isRecord(manifest) ? manifest["scripts"] : undefined;
  const script = isRecord(scripts) ? scripts["test"] : undefined;
  return typeof script === "string" && !script.includes("no test specified");
}

/** Without Git or a repository, the working directory counts as the top. */
function requireTopOfRepository(): void {
  const { status, stdout } = spawnSync("git", ["rev-parse", "--show-cdup"], { encoding: "utf8" });
  if (status === 0 && stdout.trim() !== "")
    throw new UsageError(`GitHub reads workflows only at the top of a repository: run this in ${stdout.trim()}`);
}

/** The path of the file in any checkout, with its settings. */
function targetOf(target: string): string {
  const read = readStoreName(target);
  if ("problem" in read) throw new UsageError(read.problem);
  const storeFile = read.name;
  if (!namesStore(storeFile) || !isReadable(storeFile))
    throw new UsageError(
      `"${storeFile}" is no store file: give one that exists, or write one with faultline init --in-process register; docs/ci.md has the pipelines for a folder`,
    );
  const parts = relative(".", storeFile).split(sep);
  if (parts[0] === ".." || isAbsolute(parts.join(sep)))
    throw new UsageError(`${storeFile} is outside the working directory: run this at the top of its repository`);
  if (targetWithoutSecrets(target).includes("${FAULTLINE_SECRET_"))
    throw new UsageError(
      `a setting of ${storeFile} has a secret, which a workflow must not contain: leave it out, and add it to TARGET from a secret of the repository`,
    );
  return [".", ...parts].join("/") + target.slice(storeFile.length);
}
