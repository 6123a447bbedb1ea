import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { tableText } from "../../../chaos/ctl/etcdctl/print.ts";
import { run as etcdutl } from "../../../chaos/ctl/etcdutl.ts";
import { BboltWriter } from "../../../chaos/member/backend/bbolt/writer.ts";
import { utf8Encode } from "../../../core/index.ts";
import { printedBy } from "../../kit/printed.ts";

describe("etcdutl", () => {
  let directory: string;
  let path: string;
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "faultline-etcdutl-"));
    path = join(directory, "file.db");
    const pieces: [Uint8Array, number][] = [];
    const writer = new BboltWriter({ write: (bytes, position) => pieces.push([bytes.slice(), position]) });
    const keys = writer.bucket("key");
    for (const [revision, key, tombstone] of [
      [2, "a", false],
      [3, "b", false],
      [4, "a", true],
      [5, "c", false],
    ] as const) {
      const stored = new Uint8Array(tombstone ? 18 : 17);
      new DataView(stored.buffer).setBigUint64(0, BigInt(revision));
      stored[8] = 0x5f;
      if (tombstone) stored[17] = 0x74;
      keys.put(stored, new Uint8Array([0x0a, 1, key.charCodeAt(0)]));
    }
    keys.end();
    const meta = writer.bucket("meta");
    meta.put(utf8Encode("storageVersion"), utf8Encode("3.6.0"));
    meta.end();
    const file = Buffer.alloc(writer.finish());
    for (const [bytes, position] of pieces) file.set(bytes, position);
    writeFileSync(path, Buffer.concat([file, createHash("sha256").update(file).digest()]));
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  const run = async (...args: string[]) => {
    const { code, ...printed } = await printedBy(() => etcdutl(args));
    return { ...printed, status: code };
  };

  test.each([
    [gzipSync("a snapshot"), "is compressed with gzip; unpack it with gunzip"],
    [Buffer.from("PK\x03\x04 and more"), "is a zip archive; unpack it with unzip"],
  ])("every command says that a packed snapshot must be unpacked: %#", async (bytes, message) => {
    const packed = join(directory, "packed");
    writeFileSync(packed, bytes);
    const restore = ["snapshot", "restore", "--data-dir", join(directory, "never")];
    for (const words of [restore, [...restore, "--skip-hash-check"], ["snapshot", "status"], ["inspect", "keys"]]) {
      expect(await run(...words, packed)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
    }
  });

  test("a status has the number of current keys and the last revision, in all formats", async () => {
    const json = JSON.parse((await run("snapshot", "status", path, "-w", "json")).stdout);
    expect(json).toEqual({ hash: json.hash, revision: 5, totalKey: 2, totalSize: 24_576, version: "3.6.0" });
    const hash = Number(json.hash).toString(16);
    expect(await run("snapshot", "status", path)).toEqual({
      stdout: `${hash}, 5, 2, 25 kB, 3.6.0\n`,
      stderr: "",
      status: 0,
    });
    expect((await run("-w", "fields", "snapshot", "status", path)).stdout).toBe(
      `"Hash" : ${json.hash}\n"Revision" : 5\n"Keys" : 2\n"Size" : 24576\n"Version" : 3.6.0\n`,
    );
    expect((await run("-w", "table", "snapshot", "status", path)).stdout.split("\n")[1]).toBe(
      "|   HASH   | REVISION | TOTAL KEYS | TOTAL SIZE | VERSION |",
    );
  });

  test("migrate refuses all storage versions except 3.6 and 3.7", async () => {
    mkdirSync(join(directory, "m1", "member"), { recursive: true });
    const to = (target: string, place = "m1") =>
      run("migrate", "--data-dir", join(directory, place), "--target-version", target);
    expect(await to("3.6")).toEqual({ stdout: "", stderr: "storage version up-to-date: 3.6.0\n", status: 0 });
    expect(await to("3.5")).toMatchObject({ stdout: "", status: 1 });
    expect((await to("3.5")).stderr).toMatch(
      /cannot be migrated to storage version 3.5: only 3.6 and 3.7 are supported/,
    );
    expect((await to("new")).stderr).toMatch(/wrong target version format/);
    expect((await to("3.6", "nowhere")).stderr).toMatch(/there is no member in/);
  });

  test("an invalid snapshot is an error with exit code 1, and wrong usage prints etcdutl's texts", async () => {
    const other = join(directory, "other");
    writeFileSync(other, "some text");
    // The hash is checked first, as in etcd's tools: most files that are not snapshots have none.
    const restored = async (file: string): Promise<string> =>
      (await run("snapshot", "restore", file, "--data-dir", join(directory, "restored"))).stderr.split("\n").at(-2) ??
      "";
    expect(await restored(other)).toBe("Error: snapshot missing hash but --skip-hash-check=false");
    expect(await restored(join(directory, "none"))).toBe(
      `Error: open ${join(directory, "none")}: no such file or directory`,
    );
    expect(await run("snapshot", "status", other)).toEqual({
      stdout: "",
      stderr: "Error: invalid database\n",
      status: 1,
    });
    expect(await run("snapshot", "status", join(directory, "none"))).toMatchObject({
      stderr: `Error: stat ${join(directory, "none")}: no such file or directory\n`,
      status: 1,
    });
    expect(await run("-w", "yaml", "snapshot", "status", path)).toMatchObject({
      stderr: expect.stringMatching(/^Error: unsupported output format "yaml"/),
      status: 4,
    });
    expect(await run("snapshot", "status")).toMatchObject({
      stderr: expect.stringMatching(/^Error: snapshot status command needs <filename>: filename is missing\n/),
      status: 128,
    });
    expect((await run("snapshots")).stderr).toMatch(/^Error: unknown command "snapshots" for "etcdutl"\n/);
    expect(await run("snapshot")).toMatchObject({
      stdout: expect.stringContaining("restore [options] <filename>"),
      status: 0,
    });
    expect(await run("snap", "stat", path, "-w=json")).toMatchObject({ status: 0 });
    expect((await run("defrag", "--data-dir", directory)).status).toBe(1);
  });
});

test("a table has box characters on a terminal, and ASCII borders in a pipe", () => {
  expect(tableText(["A"], [["1"]], true)).toBe("┌───┐\n│ A │\n├───┤\n│ 1 │\n└───┘\n");
  expect(tableText(["A"], [["1"]], false)).toBe("+---+\n| A |\n+---+\n| 1 |\n+---+\n");
});
