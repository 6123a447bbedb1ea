/*
 * Finds the test or script that is running, and the command that runs only it.
 */

import { basename, relative } from "node:path";
import { shellWord } from "../../../core/text.ts";
import { isRecord } from "../../../scenarios/shape.ts";

/** What a report is about: its name, and the command that `FAULTLINE_SEED` precedes. */
export interface TestName {
  readonly name: string;
  readonly command: string;
}

/** Each runner keeps its `expect` in this global property, and `expect.getState()` names the test. */
const runners = [
  { property: Symbol.for("expect-global"), command: ["npx", "vitest", "run"] },
  { property: "expect", command: ["npx", "jest"] },
];

export function currentTest(): TestName {
  for (const { property, command } of runners) {
    const state: unknown = Reflect.get(globalThis, property)?.getState?.();
    if (!isRecord(state)) continue;
    const { testPath, currentTestName } = state;
    if (typeof testPath !== "string") continue;
    const words = [...command, relative("", testPath)];
    if (typeof currentTestName !== "string") return { name: basename(testPath), command: testLineOf(words) };
    // Vitest writes " > " between a suite and its test, but matches the pattern against names joined by a space.
    const pattern = currentTestName.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&").replaceAll(" > ", ".+");
    return { name: currentTestName, command: testLineOf([...words, "-t", pattern]) };
  }
  const [, script, ...parameters] = process.argv;
  const words = ["node", ...process.execArgv, ...(script === undefined ? [] : [relative("", script)]), ...parameters];
  return { name: basename(script ?? "program"), command: lineOf(words) };
}

/** Jest loads ES modules only with this flag, which a project sets in the variable or in its script. */
function testLineOf(words: readonly string[]): string {
  const flag = "--experimental-vm-modules";
  const needsFlag = words.includes("jest") && [process.env["NODE_OPTIONS"], ...process.execArgv].join().includes(flag);
  return `${needsFlag ? `NODE_OPTIONS=${flag} ` : ""}${lineOf(words)}`;
}

const lineOf = (words: readonly string[]): string => words.map(shellWord).join(" ");
