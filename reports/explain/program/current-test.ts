/*
 * Finds the test or script that is running, and the command that runs it again. Call it when a simulation begins, because
 * a runner starts the next test after a timeout.
 */

import { basename, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { shellWord } from "../../../core/text.ts";
import { isRecord } from "../../../scenarios/shape.ts";
import { seedVariable } from "../../../scenarios/targets/client/program-failure.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { assignments } from "../../host/command-line.ts";

/** What a report is about: its name, and the command that `FAULTLINE_SEED` precedes. */
export interface TestName {
  readonly name: string;
  readonly command: string;
}

/** A file, a suite or a test of Vitest. */
interface Task {
  readonly name: string;
  readonly tasks?: readonly Task[];
  readonly result?: { readonly state: string };
  readonly context?: { readonly signal?: AbortSignal };
}

/** @param signal the caller's, which may be that of its test */
export const currentTest = (signal?: AbortSignal): TestName =>
  ofVitest(signal) ?? ofJest() ?? ofMochaWorker() ?? ofScript();

/** The command that repeats the run. */
export const repeatOf = ({ tested }: RunResult, selection: string, { command }: TestName): string =>
  `${assignments({ [seedVariable]: selection, ...tested?.environment })}${command}`;

/**
 * Vitest's `currentTestName` is that of the test which has started last. Only its signal tells one of several concurrent
 * tests apart. Without it, the command runs all that are running now.
 */
function ofVitest(signal: AbortSignal | undefined): TestName | undefined {
  const path = stateOf(Symbol.for("expect-global"))?.["testPath"];
  if (typeof path !== "string") return undefined;
  const words = ["npx", "vitest", "run", relative("", path)];
  const current = Reflect.get(globalThis, "__vitest_worker__")?.current;
  const tests = testsIn(current?.file ?? current, []);
  const own = tests.filter(({ task }) => signal !== undefined && task.context?.signal === signal);
  const chosen = own.length > 0 ? own : tests.filter(({ task }) => task.result?.state === "run");
  const [first] = chosen;
  if (first === undefined) return { name: basename(path), command: lineOf(words) };
  // Vitest shows " > " between a suite and its test, but matches the pattern against names joined by a space.
  const loose = chosen.map(({ names }) => names.map(patternOf).join(".+")).join("|");
  const matchesOthers = tests.some((it) => !chosen.includes(it) && new RegExp(loose).test(it.names.join(" ")));
  const pattern = matchesOthers ? `^ ?(${loose})$` : loose;
  const name = chosen.length === 1 ? first.names.join(" > ") : basename(path);
  return { name, command: lineOf([...words, "-t", pattern]) };
}

const testsIn = (suite: Task | undefined, outer: readonly string[]): { task: Task; names: string[] }[] =>
  (suite?.tasks ?? []).flatMap((task) => {
    const names = [...outer, task.name];
    return task.tasks === undefined ? { task, names } : testsIn(task, names);
  });

function ofJest(): TestName | undefined {
  const { testPath, currentTestName, currentConcurrentTestName } = stateOf("expect") ?? {};
  if (typeof testPath !== "string") return undefined;
  const concurrent: unknown = typeof currentConcurrentTestName === "function" ? currentConcurrentTestName() : undefined;
  const name = concurrent ?? currentTestName;
  const selection = typeof name === "string" ? ["-t", patternOf(name)] : [];
  // Jest loads ES modules only with this flag, which a project sets in the variable or in its script.
  const flag = "--experimental-vm-modules";
  const options = [process.env["NODE_OPTIONS"], ...process.execArgv].join().includes(flag)
    ? `NODE_OPTIONS=${flag} `
    : "";
  return {
    name: typeof name === "string" ? name : basename(testPath),
    command: options + lineOf(["npx", "jest", relative("", testPath), ...selection]),
  };
}

/** With `--parallel`, the script of the process is Mocha's worker. The outermost caller in the project is the test. */
function ofMochaWorker(): TestName | undefined {
  if (process.env["MOCHA_WORKER_ID"] === undefined) return undefined;
  const frames = [...(new Error().stack ?? "").matchAll(/^\s+at (?:async )?(?:.*? \()?(.+):\d+:\d+\)?$/gm)];
  const file = frames.map(([, place = ""]) => place).findLast((place) => !/^node:|node_modules/.test(place));
  if (file === undefined) return { name: "mocha", command: "npx mocha" };
  const path = file.startsWith("file:") ? fileURLToPath(file) : file;
  return { name: basename(path), command: lineOf(["npx", "mocha", relative("", path)]) };
}

function ofScript(): TestName {
  const [, script, ...parameters] = process.argv;
  const words = ["node", ...process.execArgv, ...(script === undefined ? [] : [relative("", script)]), ...parameters];
  return { name: basename(script ?? "program"), command: lineOf(words) };
}

/** Each runner keeps its `expect` in a global property. */
function stateOf(property: string | symbol) {
  const state: unknown = Reflect.get(globalThis, property)?.getState?.();
  return isRecord(state) ? state : undefined;
}

const patternOf = (name: string): string => name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

const lineOf = (words: readonly string[]): string => words.map(shellWord).join(" ");
