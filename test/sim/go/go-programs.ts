/*
 * Runs the Go packages in `programs/`.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll } from "vitest";
import { run } from "../../../chaos/cli/run/run-job.ts";
import { printedBy } from "../../kit/printed.ts";

/** The copy is deleted after the tests of the calling file. */
export function copyOfPrograms() {
  const folder = mkdtempSync(join(tmpdir(), "faultline-go-test-"));
  afterAll(() => rmSync(folder, { recursive: true }));
  const [module, out] = [join(folder, "programs"), join(folder, "out")];
  cpSync(join(import.meta.dirname, "programs"), module, { recursive: true });
  const runWith = (options: string, ...rest: readonly string[]) =>
    printedBy(() => run(["--out", out, "--jobs", "1", ...options.split(" "), ...rest]));
  return { folder, module, out, service: join(module, "service"), runWith };
}

export const historyOf = (stdout: string): string =>
  readFileSync(join(dirname(/^report +(.*)/m.exec(stdout)?.[1] ?? ""), "history.jsonl"), "utf8");
