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
