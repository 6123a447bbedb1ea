import { readdirSync } from "node:fs";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { imagesNamed } from "../../../../sim/linux/images/choice.ts";
import { processor } from "../../../../sim/linux/processor/current.ts";
import { tarOf } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { otherProcessor } from "../platforms/processors.ts";
import { configOf, digestOf, folderWith, isolate, legacyArchive, prepared } from "./prepared.ts";

beforeEach(() => void isolate());
afterEach(() => void vi.unstubAllEnvs());
const good = legacyArchive([{ a: "right" }]);
const changed = (archive: Buffer, from: string, to: string): Buffer =>
  Buffer.from(archive.toString("latin1").replace(from, to), "latin1");
const [pinned, other] = [digestOf("1"), digestOf("2")];

const [own, foreign] = [processor.names.image, otherProcessor.names.image];

/** An archive in the form of Docker with containerd's store. Its index also lists platforms that it lacks. */
function indexedArchive(present: readonly string[]): Buffer {
  const blobs: { [path: string]: { content: string | Buffer } } = {};
  const add = (content: string | Buffer) => {
    blobs[`blobs/${digestOf(content).replace(":", "/")}`] = { content };
    return { digest: digestOf(content) };
  };
  const manifests = ["s390x", foreign, `${own}/v9`, own, "unknown"].map((name) => {
    const [architecture, variant] = name.split("/");
    const [platform, layer] = [{ os: "linux", architecture, variant }, tarOf({ a: name })];
    if (!present.includes(name)) return { platform, digest: digestOf(name) };
    const annotations = name === "unknown" ? { "vnd.docker.reference.type": "attestation-manifest" } : {};
    return {
      platform,
      annotations,
      ...add(JSON.stringify({ config: add(configOf([layer], platform)), layers: [add(gzipSync(layer))] })),
    };
  });
  const annotations = {
    "io.containerd.image.name": "docker.io/library/app:latest",
    "org.opencontainers.image.ref.name": "latest",
  };
  const index = JSON.stringify({ manifests: [{ ...add(JSON.stringify({ manifests })), annotations }] });
  return tarOf({ ...blobs, "index.json": index });
}

test("a nested index gives the image for the simulator's processor", async () => {
  const folder = temporaryFolder({ "images/all": indexedArchive([foreign, `${own}/v9`, own, "unknown"]) });
  expect((await prepared(folder)).files).toEqual([`a=${own}`]);
});

test.each<[string, string[], string, boolean]>([
  ["redis", ["docker.io/library/redis:latest"], "x.tar", true],
  ["index.docker.io/team/app:1", ["team/app:1"], "x.tar", true],
  ["app", ["localhost/app:latest"], "x.tar", true],
  ["host:5000/app", ["host:5000/app:latest"], "x.tar", true],
  ["app", ["quay.io/app:latest", "app:1"], "app.tar", false],
  ["team/app:1", ["1"], "app", true],
  ["app", ["latest"], "redis", false],
  ["app:1", [], "app-1.tar.gz", true],
  ["app:1", [], "app.tar", false],
  [`app:1@${pinned}`, [], "x.tar", true],
  [`app:1@${other}`, ["app:1"], "app-1.tar", false],
  [`app@${other}`, [], `app-sha256-${other.slice(7)}.tar`, true],
  [`docker.io/library/app:1@${other}`, [], `docker.io-library-app-1-sha256-${other.slice(7)}.tar`, true],
])("the name %s means the image %j in %s: %s", (name, names, path, isMeant) => {
  expect(imagesNamed(name, [{ names, path, digests: [pinned], platforms: [], problem: "" }])).toHaveLength(
    Number(isMeant),
  );
});

test("two archives may have one name only for the same image", async () => {
  const beside = (archive: Buffer) =>
    prepared(temporaryFolder({ "images/a.tar": good, "images/b.tgz": gzipSync(archive) }));
  expect((await beside(good)).files).toEqual(["a=right"]);
  await expect(beside(legacyArchive([{}]))).rejects.toThrow(/two images have that name.*a\.tar.*b\.tgz/);
});

test("a damaged archive that no service needs gets a note", async () => {
  const { notes } = await prepared(temporaryFolder({ "images/a.tar": good, "images/b.tar": "", "images/README": "" }));
  expect(notes.slice(1)).toEqual([expect.stringMatching(/ignores .*b\.tar: it is empty/)]);
});

test.each<[string, Buffer | string]>([
  ["is cut off after 1000 bytes", good.subarray(0, 1000)],
  ["gzip data is cut off", gzipSync(good).subarray(0, 99)],
  ["zstd data is cut off", zstdCompressSync(good).subarray(0, 99)],
  ["zstd window", Buffer.from("28b52ffd00a0".padEnd(40, "0"), "hex")],
  ["compressed with xz", Buffer.from("fd377a585a00", "hex")],
  ["its content has the wrong digest", changed(good, "right", "wrong")],
  ["json has the wrong digest", changed(good, "linux", "Linux")],
  [": it has the wrong digest", changed(indexedArchive([own]), "\x8b\b\0\0", "\x8b\b\0x")],
  ["9/layer.tar is missing", changed(good, '"0/', '"9/')],
  ["not valid JSON", tarOf({ "index.json": "{" })],
  ["not a tar archive", "text".repeat(200)],
  ["docker export", tarOf({ "bin/sh": "" })],
  ["git lfs pull", "version https://git-lfs.github.com/spec/v1\n"],
  ["field Env", legacyArchive([], ["app"], { config: { Env: "A=1" } })],
  [`for linux/${foreign}, but`, indexedArchive([foreign, "unknown"])],
  [`for windows/${own}, but`, legacyArchive([], ["app"], { os: "windows" })],
])("the message for a bad archive has the service and a remedy: %s", async (problem, archive) => {
  await expect(prepared(folderWith(archive))).rejects.toThrow(
    new RegExp(`^the service web .*${problem}.*save .* again`, "s"),
  );
});

const large = { a: "0".repeat(1e6) };
test.each<[string, Buffer]>([
  ["a large file", legacyArchive([large])],
  ["a compressed archive", gzipSync(legacyArchive([large]))],
  ["bytes behind a layer's end", legacyArchive([Buffer.alloc(1e6)])],
  ["many names", legacyArchive([{ ["a/".repeat(40)]: "" }])],
])("the limit refuses %s until the user raises it", async (_, archive) => {
  const [cache, folder] = [isolate(), folderWith(archive)];
  vi.stubEnv("FAULTLINE_IMAGE_GB", "0.0006");
  await expect(prepared(folder)).rejects.toThrow(/service web .*more than .*FAULTLINE_IMAGE_GB=0.0012$/);
  expect(readdirSync(cache, { recursive: true }).join()).not.toMatch(/building|sha256/);
  vi.stubEnv("FAULTLINE_IMAGE_GB", "0.0012");
  expect((await prepared(folder)).notes).toEqual(["unpacking the image app"]);
});

test("a file that the disk cannot take is refused before it is written", async () => {
  vi.stubEnv("FAULTLINE_IMAGE_GB", "9000000");
  await expect(prepared(folderWith(legacyArchive([{ a: { size: 1e15 } }])))).rejects.toThrow("256 MB free");
});

test("one message has the commands for all missing images", async () => {
  const folder = folderWith(good);
  const wanted = [
    { service: "db", name: "postgres:17" },
    { service: "api", name: "shop-api", isBuilt: true },
  ];
  await expect(
    prepared(folder, "", { wanted }),
  ).rejects.toThrow(`the service db needs the image postgres:17, which is not in ${folder}/images
the service api needs the image shop-api, which is not in ${folder}/images
The folder has app:latest (images/app.tar).
Faultline neither builds nor pulls images. Run:
  docker pull postgres:17
  docker save -o ${folder}/images/postgres-17.tar postgres:17
  (cd ${folder} && docker compose build api)
  docker save -o ${folder}/images/shop-api.tar shop-api:latest`);
});
