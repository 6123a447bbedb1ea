import { cpSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../tidy/sources.ts";

test("a command starts from its bundle, unless that is missing or older than the compiled modules", async () => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-bundles-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const loader = "dist/reports/host/bundles.js";
  for (const file of [loader, "dist/reports/host/cache-folder.js", "package.json"])
    cpSync(join(root, file), join(folder, file));
  const copy: typeof import("../../../reports/host/bundles.ts") = await import(join(folder, loader));
  const load = () => copy.loadBundled("sim", async () => "modules");
  expect(await load()).toBe("modules");

  mkdirSync(copy.bundlesFolder);
  writeFileSync(copy.bundlePath("sim"), 'module.exports = () => "bundle";');
  utimesSync(copy.bundlePath("sim"), 1, 1);
  expect(await load()).toBe("bundle");

  mkdirSync(join(folder, ".tsbuild"));
  writeFileSync(join(folder, ".tsbuild/core.tsbuildinfo"), "");
  expect(await load()).toBe("modules");
});
