/*
 * Finds the built-in scenario that a command line names.
 */
import { scenarioNamed, scenarios } from "../../scenarios/catalog/index.ts";
import { searchScenarios } from "../../scenarios/catalog/topics/index.ts";
import { mainTopics } from "../../scenarios/catalog/topics/topics.ts";
import type { Scenario } from "../../scenarios/plan/scenario.ts";
import { didYouMean } from "../../scenarios/similar-names.ts";
import { storeFaults } from "../../scenarios/targets/store/search/store-scenario.ts";
import { UsageError } from "../host/exit-code.ts";

/** For `sim` and `drill`. @throws UsageError if a command follows `--`, as it does in `faultline run` */
export function refuseOwnCommand(argv: readonly string[]): void {
  const [word] = ownCommandOf(argv) ?? [];
  if (word === undefined) return;
  throw new UsageError(
    `"${word}" is no scenario, and a command after -- needs faultline run, for a client of etcd, or faultline drill --target nodes:FILE, for a procedure on your own nodes. ` +
      "To run your own test with any server, create a folder with faultline init my-test, put your commands there, and give --target ./my-test",
  );
}

/** Returns the words after `--`, unless the first one is the name of a scenario. */
export function ownCommandOf(argv: readonly string[]): readonly [string, ...string[]] | undefined {
  const [word, ...rest] = argv.includes("--") ? argv.slice(argv.indexOf("--") + 1) : [];
  return word === undefined || word === storeFaults.name || scenarioNamed(word) !== undefined
    ? undefined
    : [word, ...rest];
}

/**
 * @param ofTarget a scenario that the target supplies
 * @throws UsageError with similar names
 */
export function builtInScenario(name: string, ofTarget?: Scenario): Scenario {
  const scenario = name === ofTarget?.name ? ofTarget : scenarioNamed(name);
  if (scenario !== undefined) return scenario;
  if (name === storeFaults.name)
    throw new UsageError(`scenario ${name} needs another store: add a --target such as nats@2.15.3 or ./my-store.ts`);
  if (mainTopics.some((topic) => topic.name === name))
    throw new UsageError(`the search strategy ${name} runs only in the scenario combined: give that name instead`);
  const known = [...scenarios, ...searchScenarios].map((one) => one.name);
  const remedy = /\.[cm]?[jt]s$/.test(name)
    ? `write --target ${name} for a store file, or --from ${name} for a scenario file`
    : didYouMean(name, known, "faultline list scenarios shows all");
  throw new UsageError(`no scenario is named "${name}"; ${remedy}`);
}
