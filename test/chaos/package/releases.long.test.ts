/*
 * With the newest npm, builds and packs a fresh clone, and follows the README and the guides for vitest with that file.
 * It needs an npm registry.
 */
import assert from "node:assert";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe } from "vitest";
import { shells } from "../../kit/readme-commands.ts";
import { committedFiles } from "../../tidy/pages.ts";
import { root } from "../../tidy/sources.ts";
import { describeFirstSteps, type Setting, stepMsMax } from "./first-steps.ts";
import { describeLaterSteps } from "./later-steps.ts";
import { UserProject } from "./user-project.ts";

describe("with the newest npm", () => {
  let folder: string;
  let setting: Setting;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "faultline-release-"));
    const programs = [join(folder, "npm/node_modules/.bin")];
    await new UserProject(folder, programs).run("npm install --prefix npm npm@latest");
    const clone = new UserProject(join(folder, "clone"), programs);
    for (const path of committedFiles) clone.copy(join(root, path), path);
    await clone.run(shells[0]?.commands[0]?.text ?? assert.fail());
    await clone.run("npm pack");
    const packed = readdirSync(clone.cwd).find((name) => name.endsWith(".tgz")) ?? assert.fail();
    setting = { folder, programs, packed: join(clone.cwd, packed) };
  }, stepMsMax);
  afterAll(() => rmSync(folder, { recursive: true }));

  describeFirstSteps(() => setting);
  describeLaterSteps(() => setting);
});
