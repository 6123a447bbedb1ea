/*
 * Follows the README and the guide for vitest on this Node. It needs an npm registry. `.ci/run` runs it.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { root } from "../../tidy/sources.ts";
import { describeFirstSteps } from "./first-steps.ts";
import { UserProject } from "./user-project.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-first-steps-"));
const programs = [dirname(process.execPath)];
let packed = "";

beforeAll(async () => {
  // The scripts would change package.json while other tests read it.
  await new UserProject(folder, programs).run(`npm pack --ignore-scripts '${root}'`);
  packed = join(folder, ...readdirSync(folder));
});
afterAll(() => rmSync(folder, { recursive: true }));

describeFirstSteps(() => ({ folder, packed, programs }));
