/*
 * Keeps the kinds of targets behind their interface, so that a new kind needs no change outside `chaos/targets`.
 */
import { expect, test } from "vitest";
import { productFolders, sourceFiles } from "./sources.ts";

const others = sourceFiles(["chaos/cluster", "chaos/drill", "chaos/runbook", "chaos/cli"]);

/** These files read an option that names a program. */
const knowsPrograms = /^chaos\/(?:cluster\/options|cli\/runbook\/runbook-command)\.ts$/;
const asksForKind =
  /(?:[!=]==|case) "(?:faultline|etcd|server|endpoints|nodes)(?:-tls)?"|[tT]arget\??\.(?:name|shortName)(?: [!=]==|\.)/;

test("no code outside the targets asks for the kind of a target", () => {
  const found = others.filter(({ path, text }) => !knowsPrograms.test(path) && asksForKind.test(text));
  expect(found.map(({ path }) => path)).toEqual([]);
});

test("the check detects a question for the kind, but not a use of the name", () => {
  const questions = ['target.kind === "etcd"', 'case "nodes":', 'target.name.startsWith("command:")'];
  expect(questions.filter((line) => asksForKind.test(line))).toEqual(questions);
  expect(asksForKind.test("report(target.name)")).toBe(false);
});

/** The readers of the option for `simulate` and for the simulator's commands, and the reader of stored names. */
const readersOfNames = [
  "scenarios/history/tested.ts",
  "sim/targets/client/options.ts",
  "sim/targets/etcd/etcd-builds.ts",
];
const comparesName =
  /\b(?:target|program)(?: [!=]== "(?:faultline|etcd|sim)"|\??\.startsWith\("(?:etcd@|nodes:|command:))/;

test("outside chaos, only the readers of a target's name compare it", () => {
  const found = sourceFiles(productFolders.filter((name) => name !== "chaos")).filter(({ code }) =>
    comparesName.test(code),
  );
  expect(new Set(found.map(({ path }) => path))).toEqual(new Set(readersOfNames));
});

const asksPlanForKind = /\b(?:\w*[pP]lan|guest)\??\.(?:store|commands|folder)\b/;
/** Each such question is a place in which a kind can be forgotten, so this list should only get shorter. */
const askersOfPlans = [
  "chaos/cli/drill/drill-command.ts",
  "chaos/cli/drill/reduce.ts",
  "chaos/drill/world/world.ts",
  "reports/files/plan-file.ts",
  "reports/files/source-anchors.ts",
  "scenarios/run/balance.ts",
  "scenarios/search/shrink/client-cuts.ts",
  "scenarios/search/shrink/first-sign.ts",
  "sim/cli/choose-campaign.ts",
  "sim/cli/replay-inspection.ts",
  "sim/cli/run-campaign.ts",
  "sim/cli/simulated-trial.ts",
  "sim/cli/simulated-world.ts",
  "sim/node/client/client-sandbox.ts",
  "sim/search/point-search.ts",
  "sim/search/read-plan.ts",
  "sim/search/try-as-drill.ts",
  "sim/search/worker.ts",
  "sim/targets/guest-targets.ts",
  "sim/targets/scope.ts",
  "sim/world/limits.ts",
  "sim/world/shrink.ts",
  "sim/world/world.ts",
];

test("outside the code of stores and folders, only the listed files ask a plan for its kind of target", () => {
  const shared = sourceFiles(productFolders).filter(({ path }) => !/\/(?:store|folder)\//.test(path));
  const found = shared.filter(({ code }) => asksPlanForKind.test(code)).map(({ path }) => path);
  expect(found.sort()).toEqual(askersOfPlans);
});
