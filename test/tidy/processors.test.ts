/*
 * Keeps the processors behind their interface, so that no code of the simulator works on only one of them by accident.
 */
import { expect, test } from "vitest";
import { productFolders, resolveImport, sourceFiles } from "./sources.ts";

const folder = "sim/linux/processor/";
const chooser = `${folder}current.ts`;
const implementationOf = (path: string): string | undefined => /\/processor\/(?!contract\/)([^/]+)\//.exec(path)?.[1];

test("only the file that chooses the processor imports an implementation from outside", () => {
  const importers = sourceFiles(productFolders).filter((file) =>
    file.imports
      .map((specifier) => implementationOf(resolveImport(file, specifier)))
      .some((imported) => imported !== undefined && imported !== implementationOf(file.path)),
  );
  expect(importers.map(({ path }) => path)).toEqual([chooser]);
});

const name = '"(?:linux/)?(?:x86[-_]64|x64|amd64|arm64|aarch64)"';
const questions = [
  /\bprocess\.arch\b|\barch\(\)|\bprocessors(?:\[|\.at\()|\bnames\.elf [!=]== \d/,
  new RegExp(`(?:[!=]== |case |(?:includes|With)\\()${name}|${name} [!=]==`),
];
const asks = (code: string): boolean => questions.some((question) => question.test(code));

test("no other file of the simulator asks which processor is in use", () => {
  // The check of the host must name a processor that has no implementation. The package of esbuild's program names one too.
  const exempt = ["sim/linux/support.ts", "sim/node/in-process/loader/transform.ts"];
  const files = sourceFiles(["scenarios", "sim"]).filter(({ path }) => !exempt.includes(path));
  expect(files.filter(({ code }) => asks(code)).map(({ path }) => path)).toEqual([chooser]);
});

test("the check detects a question for the processor, but not a use of its name", () => {
  const lines = [
    'names.text === "arm64"',
    'case "x64":',
    "os.arch()",
    "processor === processors[0]",
    "names.elf !== 62",
  ];
  expect(lines.filter(asks)).toEqual(lines);
  expect(asks("plan.processor !== processor.names.text")).toBe(false);
});
