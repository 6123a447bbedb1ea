/*
 * Lines that cannot be written: the member continues, and the log says how many were lost.
 */
import { execFileSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { LineFile } from "../../../chaos/member/log/line-file.ts";
import { openLog } from "../../../chaos/member/log/log.ts";
import { LogOutput } from "../../../chaos/member/log/log-output.ts";
import { RotatingFile } from "../../../chaos/member/log/log-rotation.ts";
import { startCluster } from "../../kit/real-members.ts";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-log-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test("a member continues when an output of its log is full, and reports it once", async () => {
  const cluster = await startCluster(1, ["--log-outputs", "/dev/full,stderr"]);
  try {
    await cluster.ready();
    const [member] = cluster.members;
    expect(member?.log.split("cannot write the log")).toHaveLength(2);
    expect(await member?.end("SIGTERM")).toEqual({ exitCode: null, signal: "SIGTERM" });
  } finally {
    await cluster.close();
  }
});

test("a full output does not affect the others", () => {
  const path = join(directory, "other.log");
  const log = openLog({ level: "info", outputs: ["/dev/full", path] });
  log.info("first");
  log.info("second");
  expect(readFileSync(path, "utf8").split("\n")).toHaveLength(3);
});

test("the first line after a failure contains the number of lost lines", () => {
  const written: string[] = [];
  let isFull = false;
  const target = {
    write(line: string): void {
      if (isFull) throw new Error("ENOSPC: no space left on device, write");
      written.push(line);
    },
  };
  const output = new LogOutput(target, { name: "a.log", format: (line) => line });
  output.write("1\n");
  isFull = true;
  output.write("2\n");
  output.write("3\n");
  isFull = false;
  output.write("4\n");
  expect(written).toEqual(["1\n", expect.stringContaining('"lost":2'), "4\n"]);
  expect(JSON.parse(written[1] ?? "")).toMatchObject({
    level: "warn",
    output: "a.log",
    error: expect.stringContaining("ENOSPC"),
  });
});

test("a reader that does not read delays one line only, and a line written in part ends before the next one", () => {
  const path = join(directory, "pipe");
  execFileSync("mkfifo", [path]);
  const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  try {
    const file = new LineFile(pipe);
    const long = `${"x".repeat(100_000)}\n`;
    expect(() => file.write(long)).toThrow("EAGAIN");
    const pause = vi.spyOn(Atomics, "wait");
    for (let count = 0; count < 20; count++) expect(() => file.write(long)).toThrow("EAGAIN");
    expect(pause).not.toHaveBeenCalled();
    const piece = Buffer.alloc(200_000);
    readSync(pipe, piece);
    file.write("next\n");
    expect(piece.toString("latin1", 0, readSync(pipe, piece))).toBe("\nnext\n");
  } finally {
    closeSync(pipe);
  }
});

test("a log file that was moved away is created again, and one that cannot be rotated continues", () => {
  const folder = mkdtempSync(join(directory, "rotation-"));
  const path = join(folder, "member.log");
  const rotation = { sizeBytesMax: 10, agedDaysMax: 0, backupsMax: 0, localTime: false, compress: false };
  const file = new RotatingFile(path, rotation);
  file.write("first line\n");
  rmSync(path);
  file.write("second line\n");
  expect(readFileSync(path, "utf8")).toBe("second line\n");
  const moved = openSync(path, "r");
  rmSync(folder, { recursive: true });
  file.write("third line\n");
  expect(readFileSync(moved, "utf8")).toBe("second line\nthird line\n");
  closeSync(moved);
  file.close();
});
