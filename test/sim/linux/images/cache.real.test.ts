import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { cacheFolder, lockInCache } from "../../../../sim/go/compile/cache.ts";
import { folderOf } from "../../../../sim/linux/images/image-cache.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { digestOf, folderWith, isolate, legacyArchive, prepared } from "./prepared.ts";

beforeEach(() => void isolate());
afterEach(() => void vi.unstubAllEnvs());
const archiveOf = (a: string): Buffer => legacyArchive([{ a }]);

test("a second command neither decompresses an archive nor waits for another command", async () => {
  const folder = folderWith(gzipSync(archiveOf("1")));
  await prepared(folder);
  const signal = AbortSignal.abort();
  const lock = await lockInCache("images-all", signal, expect.unreachable);
  expect((await prepared(folder, "app", { signal }).finally(lock.release)).notes).toEqual([]);
});

test("a name gets the changed archive", async () => {
  const folder = folderWith(archiveOf("1"));
  const { digest } = await prepared(folder);
  writeFileSync(join(folder, "images/app.tar"), gzipSync(archiveOf("2")));
  const changed = await prepared(folder);
  expect(changed.files).toEqual(["a=2"]);
  expect(changed.digest).not.toBe(digest);
});

test.each(["0", "tree", "summary"])("an image whose file %s is lost or cut off is unpacked again", async (name) => {
  const folder = folderWith(archiveOf("1"));
  const { digest } = await prepared(folder);
  const repaired = { files: ["a=1"], notes: ["unpacking the image app"] };
  rmSync(join(folderOf(digest), name));
  expect(await prepared(folder)).toMatchObject(repaired);

  cpSync(cacheFolder(), isolate(), { recursive: true });
  rmSync(join(folderOf(digest), name));
  writeFileSync(join(folderOf(digest), name), "");
  expect(await prepared(folder)).toMatchObject(repaired);
});

test("concurrent commands unpack an image once", async () => {
  const folder = folderWith(archiveOf("1"));
  const both = await Promise.all([prepared(folder), prepared(folder)]);
  expect(both.flatMap(({ notes }) => notes).sort()).toEqual([
    "another command unpacks images; waiting for it",
    "unpacking the image app",
  ]);
});

test("interrupted and killed commands leave a usable cache", async () => {
  const [folder, stop] = [folderWith(archiveOf("1")), new AbortController()];
  await expect(prepared(folder, "app", { signal: stop.signal, onNote: () => stop.abort() })).rejects.toThrow("aborted");
  const abandoned = join(cacheFolder(), "images-all.building");
  mkdirSync(abandoned);
  utimesSync(abandoned, 1, 1);
  expect((await prepared(folder)).files).toEqual(["a=1"]);
  expect(readdirSync(cacheFolder())).toEqual(["images-1"]);
});

test("a full cache removes the oldest image that no command uses", async () => {
  const used = folderOf((await prepared(folderWith(archiveOf("1")))).digest);
  const byAge = [used, folderOf("older"), folderOf("newer")];
  for (const [age, path] of byAge.entries()) {
    if (path !== used) cpSync(used, path, { recursive: true });
    utimesSync(path, age, age);
  }
  vi.stubEnv("FAULTLINE_IMAGE_CACHE_GB", "0.000013");
  await prepared(folderWith(archiveOf("2")));
  expect(byAge.map((path) => existsSync(path))).toEqual([true, false, true]);
});

function mockTools(scripts: { readonly [tool: string]: string }): string {
  const folder = temporaryFolder();
  for (const [tool, script] of Object.entries(scripts)) {
    writeFileSync(join(folder, tool), `#!/bin/sh\nPATH=/usr/bin:/bin; cd '${folder}'\n${script}\n`);
    chmodSync(join(folder, tool), 0o755);
  }
  vi.stubEnv("PATH", folder);
  return folder;
}

test("an image that another processor has left in the cache is still refused", async () => {
  const folder = mockTools({ podman: 'if [ $1 = save ]; then cp archive "$3"; else cat id; fi' });
  const archive = legacyArchive([{ a: "1" }], ["app"], { architecture: "s390x" });
  const platform = { name: "linux/s390x", runs: () => true };
  writeFileSync(join(folder, "archive"), archive);
  writeFileSync(join(folder, "id"), (await prepared(folderWith(archive), "app", { platform })).digest);
  await expect(prepared(folder)).rejects.toThrow("it is for linux/s390x");
  // The id of an index.
  writeFileSync(join(folder, "id"), digestOf("index"));
  await prepared(folder, "app", { platform });
  await expect(prepared(folder)).rejects.toThrow("it is for linux/s390x");
});

test("an engine saves an image once, and again after a build", async () => {
  const folder = mockTools({
    docker: "exit 1",
    podman: 'echo $1 >>calls; if [ $1 = save ]; then cp $4 "$3"; else cat id; fi',
  });
  for (const version of ["1", "1", "2"]) {
    writeFileSync(join(folder, "id"), digestOf(version));
    writeFileSync(join(folder, digestOf(version)), archiveOf(version));
    expect((await prepared(folder)).files).toEqual([`a=${version}`]);
  }
  expect(readFileSync(join(folder, "calls"), "utf8")).toBe("image\nsave\nimage\nimage\nsave\n");
});

test("a saved image of a built service must equal the last build, if an engine has one", async () => {
  const saved = folderWith(archiveOf("1"));
  const built = () => prepared(saved, "app", { wanted: [{ service: "web", name: "app", isBuilt: true }] });
  const engine = mockTools({ podman: 'if [ $1 = save ]; then cp $4 "$3"; else cat id; fi' });
  const build = (version: string): void => {
    writeFileSync(join(engine, "id"), digestOf(version));
    writeFileSync(join(engine, digestOf(version)), archiveOf(version));
  };
  expect((await built()).files).toEqual(["a=1"]);
  build("1");
  expect((await built()).files).toEqual(["a=1"]);
  build("2");
  await expect(built()).rejects.toThrow(/app.tar differs from the last build.*move this copy/);
});

test.each([
  ["echo no space >&2; exit 1", /service web .*podman: no space.*podman save -o \S+app.tar app:latest/s],
  ['head -c 2000000 /dev/zero >"$3.part"; exec sleep 600', /service web .*more than 0.001 GB/],
])("a save that fails or grows too large gets a remedy: %s", async (save, message) => {
  vi.stubEnv("FAULTLINE_IMAGE_GB", "0.001");
  const folder = mockTools({ podman: `if [ $1 = save ]; then ${save}; else echo ${digestOf("")}; fi` });
  await expect(prepared(folder)).rejects.toThrow(message);
});
