/*
 * The package ships bundles instead of its modules. These tests copy the files that it ships beside its dependencies
 * alone, and run them there. install.long.test.ts does the same with a real install.
 */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, test } from "vitest";
import { temporaryFolder } from "../kit/temporary-folder.ts";
import { root } from "../tidy/sources.ts";

const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const project = mkdtempSync(join(tmpdir(), "faultline-packed-"));
const installed = join(project, "node_modules/faultline");
afterAll(() => rmSync(project, { recursive: true, force: true }));

const expanded = (pattern: string): string[] =>
  /\{(.*)\}/
    .exec(pattern)?.[1]
    ?.split(",")
    .map((part) => pattern.replace(/\{.*\}/, part)) ?? [pattern];
const code: string[] = manifest.files.filter((path: string) => /^(?:dist|reports\/cli)\//.test(path)).flatMap(expanded);
for (const path of [...code, "package.json"]) cpSync(join(root, path), join(installed, path), { recursive: true });
for (const name of Object.keys(manifest.dependencies)) {
  mkdirSync(dirname(join(project, "node_modules", name)), { recursive: true });
  symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
}

const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: project });
const program = (name: string, ...args: string[]) => node(join(installed, manifest.bin[name]), ...args);

test.each([
  "faultline --version",
  "faultline-etcd --version",
  "faultline-etcdctl version",
  "faultline-etcdutl version",
  "faultline sim steady --seeds 2 --jobs 2 --out out",
  "faultline list faults",
  "faultline runbook",
  "faultline all --help",
  "faultline run --help",
  "faultline drill --probe",
])("%s runs from the shipped files", async (typed) => {
  const [name = "", ...args] = typed.split(" ");
  const { stdout, stderr } = await program(name, ...args);
  expect(stdout + stderr).toMatch(/\w/);
});

test("the library starts a cluster with TLS and proxies, and a member in its own process", async () => {
  const script = `
    import { startCluster, startMember } from "faultline";
    const cluster = await startCluster({ members: 2, tls: true });
    await cluster.close();
    await (await startMember()).close();
    console.log("started");`;
  writeFileSync(join(project, "start.mjs"), script);
  expect((await node("start.mjs")).stdout).toBe("started\n");
});

test("the shipped types import only dependencies", () => {
  const types = join(installed, "dist/bundles/types");
  const texts = readdirSync(types, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".d.ts"))
    .map((path) => readFileSync(join(types, path), "utf8"));
  const imported = texts.flatMap((text) => text.match(/(?<=^import .* from "|import\(")(?!\.|node:)[^"]+/gm) ?? []);
  expect(Object.keys(manifest.dependencies)).toEqual(expect.arrayContaining([...new Set(imported)]));
  expect(imported).toContain("fast-check");
});

test("a copy that was not built says so, and names the remedy", async () => {
  const unbuilt = temporaryFolder({});
  cpSync(join(root, "reports/cli/bin"), join(unbuilt, "reports/cli/bin"), { recursive: true });
  await expect(node(join(unbuilt, manifest.bin.faultline), "sim")).rejects.toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/^faultline: this copy was not built.*install the packed file/),
  });
});
