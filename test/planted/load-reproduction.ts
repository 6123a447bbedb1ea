/*
 * Loads the reproduction of a planted bug, with the bug or without it. A reproduction is an interaction file of test/core/raft or
 * test/core/storage, a module of test/planted/reproductions, or a test file.
 */
import { basename, dirname, join } from "node:path";
import { expect, vi } from "vitest";
import { type Command, runDataFile } from "../kit/datadriven.ts";
import { root } from "../tidy/sources.ts";
import type { PlantedBug } from "./command/planted-bugs.ts";
import { loadSources } from "./load-sources.ts";

/** Throws when the reproduction fails. */
type Run = () => void | Promise<void>;

/** Executes the commands of an interaction file. */
type Interpreter = new () => { execute(command: Command): readonly string[] };

const packages = { vitest: { expect, vi } };

/** @param path from the project's root */
export function loadReproduction(path: string, bug?: PlantedBug): Run {
  if (path.endsWith(".test.ts")) return loadTestFile(path, bug);
  if (path.endsWith(".ts")) return loadSources<{ readonly reproduce: Run }>(path, bug, packages).reproduce;
  const interpreter = new (interpreterOf(path, bug))();
  return () =>
    runDataFile({
      folder: join(root, dirname(path)),
      name: basename(path),
      execute: (command) => interpreter.execute(command),
    });
}

function interpreterOf(path: string, bug: PlantedBug | undefined): Interpreter {
  const exported = <Name extends string>(name: Name, file: string): Interpreter =>
    loadSources<Record<Name, Interpreter>>(file, bug, packages)[name];
  if (path.startsWith("test/core/raft/testdata/"))
    return exported("InteractionRunner", "test/core/raft/interaction-runner.ts");
  if (path.startsWith("test/core/storage/testdata/")) {
    return exported("LogInteractionRunner", "test/core/storage/interaction-runner.ts");
  }
  throw new Error(`${path} is no interaction file, no module of test/planted/reproductions and no test file`);
}

/** The file may declare its tests with `describe`, `test`, `it` and their `each`, without hooks and options. */
function loadTestFile(path: string, bug: PlantedBug | undefined): Run {
  const tests: Run[] = [];
  const test = withEach((_name, body) => tests.push(body));
  const describe = withEach((_name, body) => body());
  loadSources(path, bug, { vitest: { ...packages.vitest, describe, test, it: test } });
  return async () => {
    for (const run of tests) await run();
  };
}

function withEach(declare: (name: string, body: Run) => void) {
  const each = (rows: readonly unknown[]) => (name: string, body: (...values: unknown[]) => ReturnType<Run>) => {
    for (const row of rows) declare(name, () => body(...[row].flat()));
  };
  return Object.assign(declare, { each });
}
