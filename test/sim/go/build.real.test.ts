/*
 * The cache of compiled programs, and the errors of a build. No test here compiles etcd.
 */

import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { buildEtcd, showsUnknownRelease } from "../../../sim/go/compile/build-etcd.ts";
import { cachedOrBuilt, cacheFolder } from "../../../sim/go/compile/cache.ts";
import { GoFailure } from "../../../sim/go/compile/go/go-failure.ts";
import { readWholeProgram } from "../../../sim/go/compile/go/toolchain.ts";
import { etcdSourceOf } from "../../../sim/go/compile/sources/etcd-source.ts";
import { buildsOfTarget } from "../../../sim/targets/etcd/etcd-builds.ts";
import { withPresentBuilds } from "../../../sim/targets/guest-targets.ts";
import { catchOutput } from "../../kit/printed.ts";
import { temporaryFolder } from "../../kit/temporary-folder.ts";
import { waitUntil } from "../../kit/wait-until.ts";
import { putsPlan } from "../targets/etcd/puts-plan.ts";
import { serverGoMod, treeWith } from "./etcd-tree.ts";
import { whyNoGo } from "./go.ts";

beforeEach(() => {
  vi.stubEnv("FAULTLINE_CACHE", join(temporaryFolder(), "my cache"));
  catchOutput();
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function requestOf(wait: Promise<unknown> = Promise.resolve()) {
  const [notes, builds]: [string[], string[]] = [[], []];
  const build = async (work: string): Promise<string> => {
    builds.push(work);
    await wait;
    writeFileSync(join(work, "out"), "program");
    return join(work, "out");
  };
  const onNote = (text: string) => notes.push(text);
  return { notes, builds, request: { key: "etcd-key", signal: new AbortController().signal, onNote, build } };
}

test("two commands that ask at once share one build", async () => {
  const second = requestOf();
  const first = requestOf(waitUntil(() => second.notes.length === 1, "the note of the second command"));
  const [one, other] = await Promise.all([cachedOrBuilt(first.request), cachedOrBuilt(second.request)]);
  expect(other).toEqual(one);
  expect([first.builds.length, second.builds.length]).toEqual([1, 0]);
  expect(readdirSync(cacheFolder())).toHaveLength(1);
});

test("a damaged program is named and built again", async () => {
  const { request, notes } = requestOf();
  const { path } = await cachedOrBuilt(request);
  writeFileSync(path, "progra");
  await cachedOrBuilt(request);
  expect(notes).toEqual([`${path} is damaged, and is built again`]);
  expect(readFileSync(path, "utf8")).toBe("program");
});

test.each(["etcd-key", "etcd-other"])("the lock and the files of a killed build of %s are removed", async (key) => {
  const lock = join(cacheFolder(), `${key}.building`);
  mkdirSync(join(lock, "work-1"), { recursive: true });
  utimesSync(lock, 0, 0);
  await cachedOrBuilt(requestOf().request);
  expect(readdirSync(cacheFolder())).toEqual([expect.stringMatching(/\.wasm$/)]);
});

test("a cache that cannot be created names the variable that moves it", async () => {
  vi.stubEnv("FAULTLINE_CACHE", join(temporaryFolder({ file: "" }), "file", "cache"));
  await expect(cachedOrBuilt(requestOf().request)).rejects.toThrow(/cannot be used .*ENOTDIR.*set FAULTLINE_CACHE/);
});

test.each([
  ["etcd", /give etcd@RELEASE/],
  ["etcd@3.7.5,", /give etcd@RELEASE/],
  ["etcd@3.4.23", /releases from 3\.5\.0 on/],
  ["etcd@3.7", /give a complete release such as etcd@3\.7\.5/],
])("the target %s is refused before any build", async (target, message) => {
  await expect(buildsOfTarget(target)).rejects.toThrow(message);
});

test.each([
  ["reading https://proxy.test/v3.5.99.info: 404 Not Found", true],
  ["reading https://proxy.test/v3.5.99.info: 403 Forbidden", true],
  ["invalid version: unknown revision server/v3.5.99", true],
  ['Get "http://127.0.0.1:40410/v3.5.99.info": connect: connection refused', false],
])("whether a release is unknown if Go says %s: %s", (output, isUnknown) => {
  expect(showsUnknownRelease(`  go: go.etcd.io/etcd/server/v3@v3.5.99: ${output}`)).toBe(isUnknown);
});

test("a full disk is not blamed on the network or the code", () => {
  const { message } = new GoFailure("go: write vendor/a.go: no space left on device").explainedAs("no network");
  expect(message).toMatch(/^a disk is too full.*FAULTLINE_CACHE.*vendor\/a\.go/s);
});

test("a program that the linker has cut short is blamed on a full disk", () => {
  const path = join(temporaryFolder(), "program.wasm");
  // The header, and a section with one type.
  const whole = Buffer.from("0061736d01000000010401600000", "hex");
  writeFileSync(path, whole);
  expect(readWholeProgram(path)).toEqual(whole);
  writeFileSync(path, whole.subarray(0, -1));
  expect(() => readWholeProgram(path)).toThrow(/^a disk is too full.*TMPDIR.*program\.wasm/s);
});

test("a missing Go is named with its remedy", async () => {
  vi.stubEnv("PATH", temporaryFolder());
  await expect(buildsOfTarget("etcd@3.7.5")).rejects.toThrow(/"go" was not found: install Go/);
  expect(readdirSync(cacheFolder())).toEqual([]);
});

test("a tree has the modules that Go would take, and not those of a copy inside it", () => {
  const lines = [
    'replace a.test/raft v1.0.0 => "../my raft" // for a trial',
    "// replace a.test/off => ../api",
    "replace (",
    "\ta.test/bolt => a.test/fork v1.2.3",
    "\ta.test/forbidden => ./FORBIDDEN_DEPENDENCY",
    ")",
  ];
  const tree = treeWith("", {
    "server/go.mod": serverGoMod + lines.join("\r\n"),
    "go.work": "use (\n\t./api\n)\n",
    "api/go.mod": "module a.test/api",
    "my raft/go.mod": "module a.test/raft",
    "worktrees/old/server/go.mod": serverGoMod,
  });
  expect(Object.fromEntries(etcdSourceOf(tree).replacements)).toEqual({
    "go.etcd.io/etcd/server/v3": join(tree, "server"),
    "a.test/raft@v1.0.0": join(tree, "my raft"),
    "a.test/bolt": "a.test/fork@v1.2.3",
    "a.test/api": join(tree, "api"),
  });
});

test("a mistyped replacement is refused, so that the published module is not tested in its place", () => {
  const goMod = `${serverGoMod}require a.test/raft v1.0.0\nreplace a.test/raft => ../rfat\n`;
  expect(() => etcdSourceOf(treeWith("", { "server/go.mod": goMod }))).toThrow(/rfat, which has no go.mod/);
});

test("the plan of a checkout on another machine names the flag that replaces it", async () => {
  const plan = putsPlan([{ source: join(temporaryFolder(), "gone"), version: "3.7.5", hash: "0" }], []);
  await expect(withPresentBuilds(plan)).rejects.toThrow(/gone, which does not exist here.*--target etcd@PATH/);
});

test("the fingerprint of a tree follows its code, but not its tests", () => {
  const tree = treeWith("");
  const before = etcdSourceOf(tree);
  writeFileSync(join(tree, "server/etcdmain/main_test.go"), "package etcdmain");
  expect(etcdSourceOf(tree)).toMatchObject({ version: "3.8.0-alpha.0", fingerprint: before.fingerprint });
  writeFileSync(join(tree, "server/etcdmain/main.go"), "package etcdmain // changed");
  expect(etcdSourceOf(tree).fingerprint).not.toBe(before.fingerprint);
});

const noGo = whyNoGo();
describe.skipIf(noGo !== undefined)(`with Go${noGo === undefined ? "" : `: ${noGo}`}`, () => {
  test("a build without the network says so", async () => {
    vi.stubEnv("GOPROXY", "off");
    await expect(buildsOfTarget("etcd@3.5.999")).rejects.toThrow(/cannot download .*(?:network|GOPROXY)/);
  });

  test("a tree that is edited before Go has copied it is not cached as the earlier code", async () => {
    const tree = treeWith("func Main(arguments []string) {}");
    const onNote = () => writeFileSync(join(tree, "server/etcdmain/more.go"), "package etcdmain");
    const observer = { signal: new AbortController().signal, onNote, onProgress: () => undefined };
    await expect(buildEtcd(etcdSourceOf(tree), observer)).rejects.toThrow(/was edited while Go read it/);
  });
});
