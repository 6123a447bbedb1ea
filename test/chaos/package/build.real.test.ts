/*
 * Runs the script of `npm run build` with the real compiler in a small project, whose bundler writes two files.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { root } from "../../tidy/sources.ts";

const bundler = `
  declare const process: any, console: any;
  const fs = process.getBuiltinModule("node:fs");
  const folder = process.argv[2];
  fs.mkdirSync(folder + "/types", { recursive: true });
  fs.copyFileSync("dist/value.js", folder + "/value.js");
  if (process.env.END === "error") throw new Error("no types");
  if (process.env.END === "kill") process.kill(process.pid, "SIGKILL");
  fs.writeFileSync(folder + "/types/value.d.ts", "");
  console.log("bundled");`;
const compilerOptions = {
  composite: true,
  module: "nodenext",
  lib: ["es5"],
  skipLibCheck: true,
  outDir: "dist",
  tsBuildInfoFile: ".tsbuild/root.tsbuildinfo",
};

function project() {
  const cwd = temporaryFolder({
    "package.json": '{ "type": "module" }',
    "tsconfig.json": JSON.stringify({ compilerOptions }),
    "value.ts": "export const value: number = 1;",
    "chaos/package/bundler/bundle.ts": bundler,
  });
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"));
  const script = join(root, "chaos/package/bundler/build.ts");
  return {
    at: (path: string): string => join(cwd, path),
    build: (END = "") => spawnSync(process.execPath, [script], { cwd, env: { END }, encoding: "utf8" }),
  };
}

const bundled = { status: 0, stdout: "bundled\n" };

test("a build repeats no finished step, and fails for as long as a source has an error", () => {
  const { at, build } = project();
  expect(build()).toMatchObject(bundled);
  expect(build()).toMatchObject({ status: 0, stdout: "" });
  writeFileSync(at("value.ts"), 'export const value: number = "2";');
  for (const { status, stdout } of [build(), build()]) {
    expect(stdout).toContain("TS2322");
    expect(status).not.toBe(0);
  }
  writeFileSync(at("value.ts"), "export const value: number = 2;");
  expect(build()).toMatchObject(bundled);
  expect(readFileSync(at("dist/bundles/value.js"), "utf8")).toContain("value = 2");
});

test("a bundler that fails or is killed leaves no bundles, and runs again", () => {
  const { at, build } = project();
  for (const end of ["error", "kill"]) {
    expect(build(end).status, end).toBe(1);
    expect(existsSync(at("dist/bundles")), end).toBe(false);
  }
  expect(build()).toMatchObject(bundled);
});

test("a build restores what was deleted from dist, or was cut off", () => {
  const { at, build } = project();
  build();
  for (const path of ["dist", "dist/value.d.ts", "dist/bundles/types/value.d.ts"]) {
    rmSync(at(path), { recursive: true });
    expect(build(), path).toMatchObject(bundled);
    expect(existsSync(at(path)), path).toBe(true);
  }
  writeFileSync(at("dist/value.js"), "export con");
  expect(build()).toMatchObject(bundled);
  expect(readFileSync(at("dist/bundles/value.js"), "utf8")).toContain("value = 1");
});
