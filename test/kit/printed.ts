/*
 * Captures the output of a command that runs in the test's own process.
 */
import { expect, vi } from "vitest";
import type { VerdictWord } from "../../scenarios/check/verdict.ts";

export interface Printed {
  stdout: string;
  stderr: string;
}

/** Captures stdout and stderr until `vi.restoreAllMocks()`. */
export function catchOutput(): Printed {
  const printed: Printed = { stdout: "", stderr: "" };
  for (const stream of ["stdout", "stderr"] as const) {
    vi.spyOn(process[stream], "write").mockImplementation((text) => {
      printed[stream] += String(text);
      return true;
    });
  }
  return printed;
}

/** Runs a command and returns its exit code and output. */
export async function printedBy(command: () => Promise<number>): Promise<Readonly<Printed & { code: number }>> {
  const printed = catchOutput();
  try {
    const code = await command();
    return { code, ...printed };
  } finally {
    vi.restoreAllMocks();
  }
}

/** Expects that only the last line has a verdict, that it is this one, and that the exit code agrees with it. */
export function expectVerdict(verdict: VerdictWord, text: string, code: number | null): void {
  const last = text.trimEnd().split("\n").at(-1);
  expect(text.match(/^ *(?:holds|violated|unknown)\b.*/gm), text).toEqual([last]);
  expect(last?.split(" ")[0], text).toBe(verdict);
  expect({ holds: [0], violated: [1], unknown: [1, 2, 3, 130] }[verdict], text).toContain(code);
}
