/*
 * The package ships bundles instead of its modules. These tests copy the files that it ships beside its dependencies
 * alone, and run them there. install.long.test.ts does the same with a real install.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, sep } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { whyNotNative } from "../../sim/linux/native.ts";
import { root } from "../../tidy/sources.ts";

const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const project = mkdtempSync(join(tmpdir(), "faultline-packed-"));
const installed = join(project, "node_modules/faultline");
afterAll(() => rmSync(project, { recursive: true, force: true }));

const expanded = (pattern: string): string[] =>
  /\{(.*)\}/
    .exec(pattern)?.[1]
    ?.split(",")
    .map((part) => pattern.replace(/\{.*\}/, part)) ?? [pattern];
const listed: string[] = manifest.files.flatMap(expanded);
const filter = (path: string): boolean => !listed.includes(`!${relative(root, path).replaceAll(sep, "/")}`);
for (const path of [
  ...listed.filter((each) => /^(?:dist|chaos\/package|sim\/examples)\b/.test(each)),
  "package.json",
]) {
  cpSync(join(root, path), join(installed, path), { recursive: true, filter });
}
for (const name of Object.keys(manifest.dependencies)) {
  mkdirSync(dirname(join(project, "node_modules", name)), { recursive: true });
  symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
}

const env = { ...process.env, FAULTLINE_CACHE: join(project, "cache") };
const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: project, env });
const program = (name: string, ...args: string[]) => node(join(installed, manifest.bin[name]), ...args);

test.each([
  "faultline --version",
  "faultline-etcd --version",
  "faultline-etcdctl version",
  "faultline-etcdutl version",
  "faultline list faults",
  "faultline init crash-test",
  "faultline init kv.ts",
  "faultline runbook",
  "faultline all --help",
  "faultline run --help",
  "faultline drill --probe",
])("%s runs from the shipped files", async (typed) => {
  const [name = "", ...args] = typed.split(" ");
  const { stdout, stderr } = await program(name, ...args);
  expect(stdout + stderr).toMatch(/\w/);
});

/** With these options, Node tells for each module whether it has used the cache. */
const tracing = (cache: string) => ({
  cwd: project,
  env: { ...env, FAULTLINE_CACHE: cache, NODE_DEBUG_NATIVE: "COMPILE_CACHE" },
  maxBuffer: 1e8,
});

/** Runs a command, and returns what became of the bytecode at each load of a bundle. */
async function bytecodeOf(cache: string, ...args: string[]): Promise<readonly string[]> {
  const words = [join(installed, manifest.bin.faultline), ...args];
  const { stderr } = await promisify(execFile)(process.execPath, words, tracing(cache));
  return stderr.match(/(?<=bundles\/\w+\.cjs was )[\w ]+/g) ?? [];
}

test("the second start of a campaign has bytecode, also in its threads", async () => {
  const cache = temporaryFolder();
  const run = () => bytecodeOf(cache, "sim", "steady", "--seeds", "2", "--jobs", "2", "--out", "out");
  expect(await run()).toContain("not initialized");
  // The campaign can end before its second thread has started.
  expect((await run()).join()).toMatch(/^accepted(?:,accepted){1,2}$/);
});

test("a member that is killed leaves the bytecode of its bundle and its packages", async () => {
  const cache = temporaryFolder();
  const urls = ["--listen-client-urls", "--advertise-client-urls", "--listen-peer-urls"];
  const flags = [...urls.map((flag) => `${flag}=http://127.0.0.1:0`), `--data-dir=${temporaryFolder()}`];
  const member = spawn(process.execPath, [join(installed, manifest.bin["faultline-etcd"]), ...flags], tracing(cache));
  onTestFinished(() => void member.kill("SIGKILL"));
  let log = "";
  for await (const line of createInterface({ input: member.stderr })) {
    log += `${line}\n`;
    if (line.includes("ready to serve")) member.kill("SIGKILL");
  }
  expect(log).toContain("ready to serve");
  expect(log).toMatch(/writing cache for \S+ .*bundles\/etcd\.cjs/);
  expect(log).toMatch(/writing cache for \S+ .*lmdb/);
});

test("a command runs without a cache that it cannot create, or that others can write", async () => {
  const cache = temporaryFolder({ file: "" });
  expect(await bytecodeOf(join(cache, "file"), "etcdctl", "version")).toEqual([]);
  expect(await bytecodeOf(cache, "etcdctl", "version")).toEqual(["not initialized"]);
  chmodSync(join(cache, "node-compile-cache"), 0o777);
  expect(await bytecodeOf(cache, "etcdctl", "version")).toEqual([]);
});

test("a command leaves the cache of another user alone", async ({ skip }) => {
  skip(process.geteuid?.() !== 0, "only root can give a folder to another user");
  const home = temporaryFolder();
  chownSync(home, 65_534, 65_534);
  expect(await bytecodeOf(join(home, ".cache/faultline"), "etcdctl", "version")).toEqual([]);
  expect(readdirSync(home)).toEqual([]);
});

test("the library starts a cluster with TLS and proxies, and a member in its own process, which gets no cache", async () => {
  const script = `
    import { getCompileCacheDir } from "node:module";
    import { startCluster, startMember } from "faultline";
    const cluster = await startCluster({ members: 2, tls: true });
    await cluster.close();
    await (await startMember()).close();
    console.log("started", getCompileCacheDir());`;
  writeFileSync(join(project, "start.mjs"), script);
  expect((await node("start.mjs")).stdout).toBe("started undefined\n");
});

test("the simulator decodes machine code and demangles symbols", async ({ skip }) => {
  const reason = whyNotNative();
  skip(reason !== undefined, reason);
  const folder = temporaryFolder({ eventually_nothing: "#!/bin/sh\n" });
  chmodSync(join(folder, "eventually_nothing"), 0o755);
  execFileSync("gcc", ["-o", join(folder, "singleton_driver_put"), join(import.meta.dirname, "crash.c")]);
  await expect(program("faultline", "sim", "--target", folder, "--jobs", "1", "--verbose")).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining("SIGSEGV at Store::put(unsigned int)"),
  });
});

test("the shipped types import only dependencies, and not fast-check", () => {
  const types = join(installed, "dist/bundles/types");
  const texts = readdirSync(types, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".d.ts"))
    .map((path) => readFileSync(join(types, path), "utf8"));
  const imported = texts.flatMap((text) => text.match(/(?<=^import .* from "|import\(")(?!\.|node:)[^"]+/gm) ?? []);
  expect(texts.join("")).toContain("interface PortableArbitrary");
  // Such a path would lead out of the folder, to files that the package lacks.
  expect(texts.join("")).not.toMatch(/^import "\./m);
  expect(Object.keys(manifest.dependencies)).toEqual(expect.arrayContaining([...new Set(imported)]));
  // They would be the types of our copy, which the user's copy does not accept.
  expect(imported).not.toContain("fast-check");
});

test("each package inside a bundle is the lowest version that its dependency allows, or is needed by one", () => {
  const licences = readFileSync(join(installed, "dist/bundles/LICENSES.txt"), "utf8");
  const copies = [...licences.matchAll(/^(\S+) (\d+\.\d+\.\d+): /gm)].map(([, name = "", version]) => ({
    name,
    version,
  }));
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
  expect(copies.filter(({ name }) => packages[`node_modules/${name}`].dev)).toEqual([]);
  const direct = [
    "@bufbuild/protobuf",
    "@prometheus-io/client",
    "commander",
    "fast-check",
    "gecko-profiler-demangle",
    "jose",
    "pino",
  ];
  expect(copies.filter(({ name }) => name in manifest.dependencies)).toEqual(
    direct.map((name) => ({ name, version: manifest.dependencies[name].replace("^", "") })),
  );
});

test("a member reads its configuration file", async () => {
  writeFileSync(join(project, "wrong.yaml"), "snapshot-count: many\n");
  await expect(program("faultline-etcd", "--config-file", "wrong.yaml")).rejects.toThrow(/wrong\.yaml.*snapshot-count/);
});

test.each([
  [manifest.bin.faultline, "sim"],
  ["--input-type=module", "-e", 'import { simulate } from "faultline/sim"'],
  ["-e", 'require("faultline/check")'],
  ["--no-experimental-require-module", "-e", 'require("faultline")'],
])("a copy that was not built says so, and names the remedy: %s %s", async (...args) => {
  const cwd = temporaryFolder({ "package.json": JSON.stringify(manifest) });
  cpSync(join(root, "chaos/package"), join(cwd, "chaos/package"), { recursive: true });
  await expect(promisify(execFile)(process.execPath, args, { cwd })).rejects.toThrow(
    /was.not.built.*install.(?:the|its).packed.file/,
  );
});

test.each(["mts", "cts"])("a .%s file can pass the shipped generators to its own fast-check", async (extension) => {
  const lines = [
    'import * as fc from "fast-check";',
    'import { kvRequest } from "faultline/check";',
    "fc.tuple(kvRequest());",
  ];
  writeFileSync(join(project, `generators.${extension}`), lines.join("\n"));
  const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", `generators.${extension}`];
  expect((await node(join(root, "node_modules/typescript/bin/tsc"), ...flags)).stdout).toBe("");
});
