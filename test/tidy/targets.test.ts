/*
 * Keeps the kinds of targets behind their interface, so that a new kind needs no change outside `chaos/drill/targets`.
 */
import { expect, test } from "vitest";
import { productFolders, resolveImport, sourceFiles } from "./sources.ts";

const files = sourceFiles(["chaos/cluster", "chaos/drill", "chaos/program", "chaos/runbook"]);
const others = files.filter(({ path }) => !path.startsWith("chaos/drill/targets/"));

/** These files read an option that names a program. */
const knowsPrograms = /^chaos\/(?:cluster\/options|runbook\/commands\/runbook-command)\.ts$/;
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
const readersOfNames = ["scenarios/history/tested.ts", "sim/program/options.ts", "sim/campaign/etcd-builds.ts"];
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
  "chaos/drill/commands/drill-command.ts",
  "chaos/drill/search/reduce.ts",
  "chaos/drill/world/world.ts",
  "reports/files/plan-file.ts",
  "reports/files/source-anchors.ts",
  "scenarios/drive/balance.ts",
  "scenarios/findings/shrink/client-cuts.ts",
  "scenarios/findings/shrink/first-sign.ts",
  "sim/campaign/guest-targets.ts",
  "sim/campaign/point-search.ts",
  "sim/campaign/read-plan.ts",
  "sim/campaign/try-as-drill.ts",
  "sim/campaign/worker.ts",
  "sim/commands/choose-campaign.ts",
  "sim/commands/replay-inspection.ts",
  "sim/commands/run-campaign.ts",
  "sim/commands/simulated-trial.ts",
  "sim/commands/simulated-world.ts",
  "sim/guest/scope.ts",
  "sim/guest/world/limits.ts",
  "sim/guest/world/shrink.ts",
  "sim/guest/world/world.ts",
];

test("outside the code of stores and folders, only the listed files ask a plan for its kind of target", () => {
  const shared = sourceFiles(productFolders).filter(({ path }) => !/\/(?:store|folder)\//.test(path));
  const found = shared.filter(({ code }) => asksPlanForKind.test(code)).map(({ path }) => path);
  expect(found.sort()).toEqual(askersOfPlans);
});

test("other code imports only the interface of targets and their parser", () => {
  const imported = others.flatMap((file) => file.imports.map((specifier) => resolveImport(file, specifier)));
  expect(new Set(imported.filter((path) => path.startsWith("chaos/drill/targets/")))).toEqual(
    new Set(["chaos/drill/targets/parse-target.ts", "chaos/drill/targets/target.ts"]),
  );
});

/** The folders of chaos/drill in order. Each may import earlier ones. */
const folders = "machine link disk load members observe faults targets exercise world record search commands".split(
  " ",
);
const placeOf = (path: string): number => folders.indexOf(/^chaos\/drill\/([^/]+)\//.exec(path)?.[1] ?? "");

test("each file of chaos/drill is in a folder, and imports no later folder", () => {
  const found = sourceFiles(["chaos/drill"]).flatMap((file) => {
    if (placeOf(file.path) < 0) return [`${file.path} is in no known folder`];
    const later = file.imports
      .map((name) => resolveImport(file, name))
      .filter((to) => placeOf(to) > placeOf(file.path));
    return later.map((to) => `${file.path} imports ${to}`);
  });
  expect(found).toEqual([]);
});

test("the world of Go processes imports no server", () => {
  const files = sourceFiles(["sim/guest/world"]);
  const imported = files.flatMap((file) => file.imports.map((specifier) => resolveImport(file, specifier)));
  expect(files.length).toBeGreaterThan(5);
  expect(imported.filter((path) => path.startsWith("sim/guest/servers/"))).toEqual([]);
});
