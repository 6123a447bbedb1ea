import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { afterEach, describe, expect, test, vi } from "vitest";
import { runCheck } from "../../../reports/cli/check-command.ts";
import { checkHistory } from "../../../reports/files/history/check-history.ts";
import { historyOfText } from "../../../reports/files/history/read-history.ts";
import { builtProgram } from "../../kit/build.ts";
import { printedBy } from "../../kit/printed.ts";

const history = (name: string): string => fileURLToPath(new URL(`./histories/${name}`, import.meta.url));

afterEach(() => vi.restoreAllMocks());

const run = (...argv: readonly string[]) => printedBy(() => runCheck(argv));

describe("faultline check", () => {
  test("a history that holds gives exit code 0, and --json prints one object and nothing else", async () => {
    const { code, stdout } = await run(history("recorded-etcd/etcd_002.log"), "--json");
    expect(code).toBe(0);
    expect(stdout.endsWith("}\n")).toBe(true);
    const verdict = JSON.parse(stdout);
    expect(Object.keys(verdict)).toEqual([
      "history",
      "verdict",
      "method",
      "operations",
      "wallMs",
      "detail",
      "format",
      "missing",
      "account",
      "untested",
      "checks",
      "workload",
      "otherLines",
      "tool",
    ]);
    expect(verdict).toMatchObject({ verdict: "holds", method: "search", operations: 77 });
  });

  test("a violated history gives exit code 1 and names the operations that contradict each other", async () => {
    const { code, stdout } = await run(history("recorded-kv/c01-bad.txt"));
    expect(code).toBe(1);
    expect(stdout).toContain("violated");
    expect(stdout).toContain('append "x 0 3 y" (line 55), then get → "x 0 0 y" (line 59)');
  });

  test("a missing file, an unknown format and an unknown flag give exit code 2 and a remedy", async () => {
    expect(await run("no/such/file")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("give a history file"),
    });
    const wrong = await run(history("recorded-kv/c01-ok.txt"), "--format", "csv");
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining("use one of faultline") });
    expect((await run("x", "--frobnicate")).code).toBe(2);
    const mismatch = await run(history("recorded-kv/c01-ok.txt"), "--format", "kv-jsonl");
    expect(mismatch).toMatchObject({ code: 2, stderr: expect.stringContaining("line 1: expected") });
  });

  const limits = ["--max-old-space-size=32", "--max-old-space-size=96", "--max-heap-size=224"];
  test.each(limits)("a history that does not fit into the heap of %s gives exit code 2 and a remedy", (limit) => {
    const value = JSON.stringify("v".repeat(200));
    const write = (id: number) =>
      `{"id":${id},"client":1,"op":"put","key":"${id}","value":${value},"call":${id},"ret":${id},"status":"ok"}\n`;
    const header = '{"type":"meta","format":1,"name":"n","seed":1,"startRevision":1}\n';
    const input = header + Array.from({ length: 100_000 }, (_none, id) => write(id + 1)).join("");
    // V8 rounds 40 up to 64.
    const args = [limit, "--max-semi-space-size=40", builtProgram, "check", "-"];
    expect(spawnSync(process.execPath, args, { input, encoding: "utf8" })).toMatchObject({
      status: 2,
      stderr: expect.stringContaining("NODE_OPTIONS=--max-old-space-size="),
    });
  });

  test("the earlier names of the formats are accepted", async () => {
    expect((await run(history("recorded-kv/c01-ok.txt"), "--format", "jepsen")).code).toBe(0);
    expect((await run(history("recorded-etcd/etcd_002.log"), "--format", "jepsen")).code).toBe(0);
  });

  test("a check that reaches its limit says that the result is unknown", () => {
    const text = [
      '{"type":"meta","format":1}',
      '{"id":1,"client":1,"op":"put","key":"k","value":"a","call":0,"ret":9,"status":"ok"}',
      '{"id":2,"client":2,"op":"put","key":"k","value":"b","call":0,"ret":9,"status":"ok"}',
      '{"id":3,"client":3,"op":"get","key":"k","call":10,"ret":11,"status":"ok","out":"a"}',
    ].join("\n");
    const history = historyOfText("h", text);
    expect(checkHistory(history, { steps: 1 })).toMatchObject({
      verdict: "unknown",
      detail: expect.stringContaining("within 1 step"),
      checks: expect.arrayContaining([expect.objectContaining({ isOutOfSteps: true })]),
    });
    expect(checkHistory(history, { steps: 1_000 }).verdict).toBe("holds");
  });
});
