/*
 * A copy of a project with its own packages, for the tests of one file. It needs an npm registry.
 */

import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { withCertificates } from "./build.ts";

/** Returns a function that gives the folder of the copy. */
export function installedProject(source: string): () => string {
  let cwd: string;
  beforeAll(() => {
    cwd = mkdtempSync(join(tmpdir(), "faultline-test-"));
    cpSync(source, cwd, { recursive: true });
    const flags = ["--ignore-scripts", "--no-audit", "--prefer-offline", "--omit=optional"];
    execFileSync("npm", ["install", ...flags], { cwd, env: withCertificates() });
  });
  afterAll(() => rmSync(cwd, { recursive: true, force: true }));
  return () => cwd;
}
