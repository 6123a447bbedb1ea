import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";

test("a packed file has no script prepare, and the checkout keeps it", () => {
  const script = "chaos/package/bundler/packed-manifest.mjs";
  const textOf = (folder: string, file: string): string => readFileSync(join(folder, file), "utf8");
  const manifest = textOf(root, "package.json").replace(/"build": .*/, '"build": "mkdir .tsbuild",');
  const cwd = temporaryFolder({ "package.json": manifest, [script]: textOf(root, script) });
  execFileSync("npm", ["pack", "--no-update-notifier"], { cwd, stdio: "pipe" });
  const packed = execFileSync("sh", ["-c", "tar -xzOf *.tgz package/package.json"], { cwd, encoding: "utf8" });
  expect(Object.keys(JSON.parse(packed).scripts)).toEqual(
    Object.keys(JSON.parse(manifest).scripts).filter((name) => name !== "prepare"),
  );
  expect(textOf(cwd, "package.json")).toBe(manifest);
});
