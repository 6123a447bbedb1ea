import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { crashReason } from "../../../chaos/cluster/process/crash-reason.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "faultline-words-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

function said(text: string): string | undefined {
  const path = join(folder, "n1.log");
  writeFileSync(path, text);
  return crashReason(path);
}

test("the reason is the panic, whatever the length of its stack trace", () => {
  const stack = "goroutine 7 [running]:\n\tsome/file.go:1 +0x1\n".repeat(500);
  const panic = "panic: tocommit(5) is out of range [lastIndex(1)]. Was the raft log corrupted, truncated, or lost?";
  expect(said(`{"level":"info","msg":"ready"}\n${panic}\n\n${stack}`)).toBe(panic);
});

test("the reason is message and error of a fatal JSON line", () => {
  const line = '{"level":"fatal","ts":"now","msg":"cannot go on","error":"the log is damaged"}';
  expect(said(`${line}\n{"level":"info","msg":"closing"}\n`)).toBe("cannot go on: the log is damaged");
});

test("without a panic or fatal line, the reason is the last line, if there is one", () => {
  expect(said('{"level":"info","msg":"one"}\n{"level":"info","msg":"two"}\n\n')).toBe("two");
  expect(said('{"level":"info","msg":"cut of')).toBe('{"level":"info","msg":"cut of');
  expect(said("\n")).toBeUndefined();
  expect(crashReason(join(folder, "absent.log"))).toBeUndefined();
});
