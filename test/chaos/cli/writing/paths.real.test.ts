/*
 * Output paths that cannot be used, or that name an input. Each is refused before anything is written.
 */
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { run as etcdutl } from "../../../../chaos/ctl/etcdutl.ts";
import { BboltWriter } from "../../../../chaos/member/backend/bbolt/writer.ts";
import { openBackend } from "../../../../chaos/member/backend.ts";
import { tryLock } from "../../../../chaos/member/bootstrap/lock.ts";
import { OutputFile, replaceTextFile } from "../../../../reports/host/output.ts";
import { builtProgram } from "../../../kit/build.ts";
import { printedBy } from "../../../kit/printed.ts";
import { run } from "../../../kit/run-command.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { keysOfMember } from "./data-commands.ts";

const treeOf = (folder: string): string[] => readdirSync(folder, { recursive: true, encoding: "utf8" }).sort();

describe("a file of a report", () => {
  const history = "{:type :invoke, :f :write, :value 1, :process 0}\n{:type :ok, :f :write, :value 1, :process 0}\n";

  test.each([
    ["history.edn", "history.edn", "would overwrite the input"],
    ["history.edn", "symbolic.html", "would overwrite the input"],
    ["history.edn", "hard.html", "would overwrite the input"],
    [".", "history.edn", "would overwrite the input"],
    ["history.edn", ".", "this is a directory"],
    ["history.edn", "history.edn/page.html", "can be written"],
  ])("check %s --report %s is refused before the check", async (input, report, problem) => {
    const folder = temporaryFolder({ "history.edn": history });
    symlinkSync("history.edn", join(folder, "symbolic.html"));
    linkSync(join(folder, "history.edn"), join(folder, "hard.html"));
    const printed = await printedBy(() => run(["check", join(folder, input), "--report", join(folder, report)]));
    expect(printed).toEqual({ code: 2, stdout: "", stderr: expect.stringContaining(problem) });
    expect(readFileSync(join(folder, "history.edn"), "utf8")).toBe(history);
  });

  test("--blob does not replace a file that is not the result of a shard", async () => {
    const out = temporaryFolder({ "plan.json": "{}" });
    const words = ["sim", "steady", "--seeds=1", "--shard=1/1", `--out=${out}`, `--blob=${join(out, "plan.json")}`];
    expect(await printedBy(() => run(words))).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("overwritten"),
    });
    expect(treeOf(out)).toEqual(["plan.json"]);
  });

  test("keeps its permissions and the symbolic link to it", () => {
    const folder = temporaryFolder();
    writeFileSync(join(folder, "file"), "old", { mode: 0o600 });
    symlinkSync("file", join(folder, "link"));
    replaceTextFile(join(folder, "link"), "new");
    expect(lstatSync(join(folder, "link")).isSymbolicLink()).toBe(true);
    expect(readFileSync(join(folder, "file"), "utf8")).toBe("new");
    expect(statSync(join(folder, "file")).mode & 0o777).toBe(0o600);
  });

  test("stays writable for its group, and root does not take it from its owner", () => {
    const file = join(temporaryFolder({ file: "old" }), "file");
    chmodSync(file, 0o666);
    if (process.getuid?.() === 0) chownSync(file, 1_234, 1_234);
    const { mode, uid, gid } = statSync(file);
    replaceTextFile(file, "new");
    expect(statSync(file)).toMatchObject({ mode, uid, gid });
  });

  test("is created at the target of a symbolic link", () => {
    const folder = temporaryFolder();
    symlinkSync("file", join(folder, "link"));
    replaceTextFile(join(folder, "link"), "new");
    expect(readFileSync(join(folder, "file"), "utf8")).toBe("new");
  });

  test("has the content of one of two commands that write it at the same time", () => {
    const path = join(temporaryFolder({ "backup.db": "old" }), "backup.db");
    const first = new OutputFile(path, { temporarySuffix: ".part" });
    first.write("the first ");
    const second = new OutputFile(path, { temporarySuffix: ".part" });
    second.write("second");
    first.write("snapshot");
    expect(() => first.complete()).toThrow(`another process has begun to write ${path}`);
    first.discard();
    expect(readFileSync(path, "utf8")).toBe("old");
    second.complete();
    expect(readFileSync(path, "utf8")).toBe("second");
  });
});

describe("a command that starts members", () => {
  const faultline = (cwd: string, line: string, env = {}) =>
    spawnSync(process.execPath, [builtProgram, ...line.split(" ")], {
      cwd,
      encoding: "utf8",
      env: { PATH: process.env["PATH"], ...env },
    });

  test.each(["drill steady", "run -- true", "etcd --members 1", "runbook stop-leader"])(
    "%s names a missing TMPDIR",
    (line) => {
      const folder = temporaryFolder();
      const { status, stderr } = faultline(folder, line, { TMPDIR: join(folder, "missing") });
      expect(stderr).toMatch(/in \S+missing: ENOENT.*; set TMPDIR to an existing directory/);
      expect(status).toBe(2);
    },
  );

  test.each(["drill steady", "runbook stop-leader"])("%s refuses a file as --out", (line) => {
    const { status, stdout, stderr } = faultline(temporaryFolder({ file: "" }), `${line} --out file`);
    expect({ status, stdout }).toEqual({ status: 2, stdout: "" });
    expect(stderr).toBe("faultline: --out file: it is not a directory; give a directory that can be written\n");
  });
});

describe("a data directory", () => {
  /** Returns a folder with `file.db`, whose buckets have these keys. */
  function snapshotWith(content: { readonly [bucket: string]: readonly string[] } = { key: [] }): string {
    const pieces: [Uint8Array, number][] = [];
    const writer = new BboltWriter({ write: (bytes, position) => pieces.push([bytes.slice(), position]) });
    for (const [name, keys] of Object.entries(content)) {
      const bucket = writer.bucket(name);
      for (const key of keys) bucket.put(Buffer.from(key), new Uint8Array(0));
      bucket.end();
    }
    const file = Buffer.alloc(writer.finish());
    for (const [bytes, position] of pieces) file.set(bytes, position);
    return temporaryFolder({ "file.db": file });
  }

  const restore = (from: string, to: string, ...flags: string[]) =>
    printedBy(() => etcdutl(["snapshot", "restore", from, "--skip-hash-check", `--data-dir=${to}`, ...flags]));

  test("is not restored with names that are too long; the message has the names and the limit", async () => {
    const folder = snapshotWith({ authRoles: ["r".repeat(1_979)], authUsers: ["u".repeat(3_000)], key: [] });
    const { code, stderr } = await restore(join(folder, "file.db"), join(folder, "new", "data"));
    expect(stderr).toMatch(
      /user "u+…" has 3000 bytes, but Faultline allows 1978; the name of role "r+…" has 1979 bytes/,
    );
    expect(code).toBe(1);
    expect(treeOf(folder)).toEqual(["file.db"]);
  });

  test("is restored with the longest names that earlier releases restored, and they can be written again", async () => {
    const name = "r".repeat(1_978);
    const folder = snapshotWith({ authRoles: [name], key: [] });
    const data = join(folder, "data");
    expect(await restore(join(folder, "file.db"), data)).toMatchObject({ code: 0 });
    expect(await printedBy(() => etcdutl(["defrag", `--data-dir=${data}`]))).toMatchObject({ code: 0 });
    const { backend } = openBackend(join(data, "member", "snap"));
    onTestFinished(() => backend.close());
    expect(backend.get("authRoles", Buffer.from(name))).toBeDefined();
    backend.put("authRoles", Buffer.from(name), Uint8Array.of(7));
    backend.commit();
    expect(backend.get("authRoles", Buffer.from(name))).toEqual(Uint8Array.of(7));
  });

  test("may be the root of a new volume; any other content is named", async () => {
    const [file, data] = [join(snapshotWith(), "file.db"), temporaryFolder({ "lost+found/#12": "" })];
    expect(await restore(file, data)).toMatchObject({ code: 0 });
    expect(await keysOfMember(data)).toBe(0);
    expect((await restore(file, data)).stderr).toContain('it contains "member"; move its content aside');
    expect(treeOf(data)).toContain("lost+found/#12");
  });

  test.each([
    ["file.db", "file.db is a file; give a directory"],
    ["link", "link is a link to volume, which is missing; create or mount it"],
  ])("%s is refused with the remedy, also for the log", async (name, problem) => {
    const folder = snapshotWith();
    symlinkSync("volume", join(folder, "link"));
    const [file, path] = [join(folder, "file.db"), join(folder, name)];
    expect((await restore(file, path)).stderr).toContain(problem);
    expect((await restore(file, join(folder, "data"), `--wal-dir=${path}`)).stderr).toContain(problem);
    expect(treeOf(folder)).toEqual(["file.db", "link"]);
  });

  test.each(["data", "data/log", "data/member/wal", "."])("is restored with --wal-dir %s", async (wal) => {
    const [source, folder] = [snapshotWith(), temporaryFolder()];
    const [data, log] = [join(folder, "data"), join(folder, wal)];
    expect(await restore(join(source, "file.db"), data, `--wal-dir=${log}`)).toMatchObject({ code: 0 });
    expect(await keysOfMember(data, log)).toBe(0);
  });

  test("is not restored into its own source, nor beside a restore that still runs", async () => {
    const folder = snapshotWith();
    const [data, other] = [join(folder, "data"), join(folder, "other")];
    await restore(join(folder, "file.db"), data);
    expect((await restore(data, join(data, "member", "wal", "copy"))).stderr).toContain("is inside the source");
    mkdirSync(join(other, "restoring", "member"), { recursive: true });
    const lock = await tryLock(join(other, "restoring"));
    expect((await restore(data, other)).stderr).toContain("another process writes");
    lock?.release();
    expect(treeOf(other)).toEqual(["restoring", "restoring/lock", "restoring/member"]);
  });

  test("with an interrupted restore does not make another member's log replaceable", async () => {
    const folder = snapshotWith();
    const [file, log] = [join(folder, "file.db"), `--wal-dir=${join(folder, "log")}`];
    await restore(file, join(folder, "first"), log);
    mkdirSync(join(folder, "second", "restoring", "wal"), { recursive: true });
    expect((await restore(file, join(folder, "second"), log)).stderr).toContain("exists already; move it aside");
    expect(await keysOfMember(join(folder, "first"), join(folder, "log"))).toBe(0);
  });

  test("that an interrupted restore of an earlier release has left is refused", async () => {
    const data = temporaryFolder({ "member/snap/db-2.part/data.mdb": "half" });
    openBackend(join(data, "member", "snap")).backend.close();
    expect(await keysOfMember(data)).toMatch(/db-2\.part exists but identity\.json is missing.* aside/);
  });

  test.each([
    ["member/snap/db", "of a stock etcd"],
    ["member/snap/other", "has no backend"],
  ])("with only %s is not defragmented, which would create an empty backend", async (file, problem) => {
    const data = temporaryFolder({ [file]: "" });
    expect((await printedBy(() => etcdutl(["defrag", `--data-dir=${data}`]))).stderr).toContain(problem);
    expect(treeOf(data)).toEqual(["member", "member/snap", file]);
  });

  test("whose identity cannot be read, or is newer, is not called damaged", async () => {
    const unreadable = temporaryFolder({ "member/identity.json/file": "" });
    expect(await keysOfMember(unreadable)).toMatch(/cannot be read .*; check its owner, its permissions and the disk$/);
    const newer = temporaryFolder({ "member/identity.json": '{"format":4}' });
    expect(await keysOfMember(newer)).toMatch(/start the release that wrote it$/);
  });
});
