/*
 * Recognizes a Go package where a command could stand. Nothing that the system can execute counts as one.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join, relative, resolve } from "node:path";
import { isExecutable } from "../../../../reports/host/paths.ts";
import { BuildError } from "../go/build-error.ts";
import { sortTestArguments } from "../go/test-flags.ts";

export interface GoPackage {
  /** As the user has written it. */
  readonly written: string;
  readonly folder: string;
  /** True: its tests run. */
  readonly isTest: boolean;
  /** They follow those of GOFLAGS. */
  readonly buildFlags?: readonly string[];
}

/** How a package runs in real time. */
export interface NativeBuild {
  /** The words of the command that compiles it. */
  readonly build: readonly string[];
  readonly binary: string;
  readonly argumentsOf: (args: readonly string[]) => readonly string[];
}

export const isPattern = (written: string): boolean => written.endsWith("/...");

/**
 * Returns the first words if they name the tests of several packages, as they do for `go test`. Empty: the command is
 * one package, or none.
 */
export function patternsIn(words: readonly string[]): readonly string[] {
  const end = words.findIndex((word) => !namesPackages(word));
  const named = end < 0 ? words : words.slice(0, end);
  const [first] = named;
  if (first === undefined || isPattern(first) || isImportPath(first)) return named;
  return named.length > 1 && goPackageOf(first)?.isTest ? named : [];
}

const isPath = (word: string): boolean => /^\.{0,2}\/|^\.$/.test(word);
const namesPackages = (word: string): boolean =>
  isPattern(word) || isImportPath(word) || (isPath(word) && goPackageOf(word) !== undefined);

/** Whether it names a package of the module in the current directory, as `go list` does. */
function isImportPath(word: string): boolean {
  if (!existsSync("go.mod") || existsSync(word) || !/[./]/.test(word)) return false;
  const module = /^module\s+(\S+)/m.exec(readFileSync("go.mod", "utf8"))?.[1];
  return module !== undefined && (word === module || word.startsWith(`${module}/`));
}

/** Returns the error for a misplaced flag, or for a package that a test binary would ignore as an argument. */
export function whyNoGoCommand(words: readonly string[]): string | undefined {
  const [first = ""] = words;
  if (first.startsWith("-"))
    return `the command begins with the flag ${first}; put the program or the Go package first, as in -- ./... -run TestName`;
  const { length } = patternsIn(words);
  if (length === 0 && !goPackageOf(first)?.isTest) return undefined;
  const args = words.slice(Math.max(1, length), words.includes("-args") ? words.indexOf("-args") : undefined);
  const [next = ""] = args;
  if (/^\.{1,2}(?:\/[^./]+)+\/?$/.test(next) && !existsSync(next))
    return `the package ${next} does not exist; correct it, or put -args before an argument of the tests`;
  const { loose } = sortTestArguments(args);
  const late = loose.find(namesPackages);
  return late && `the package ${late} would not run; put all packages before the flags and arguments`;
}

/**
 * A package is a folder with Go files, or one of these files. Its tests run if it is not the package `main`, or if the
 * file is one of its tests.
 *
 * @throws BuildError for a pattern of several packages
 */
export function goPackageOf(written: string): GoPackage | undefined {
  if (isPattern(written)) {
    throw new BuildError(`${written} stands for several Go packages; give the folder of one, such as ./cmd/service`);
  }
  const isInPath = (process.env["PATH"] ?? "").split(delimiter).some((folder) => isExecutable(join(folder, written)));
  if (written === "" || (!written.includes("/") && isInPath) || !existsSync(written)) return undefined;
  const path = resolve(written);
  const isFolder = statSync(path).isDirectory();
  if (!isFolder && (!path.endsWith(".go") || isExecutable(path))) return undefined;
  const folder = isFolder ? path : dirname(path);
  const files = readdirSync(folder).filter((name) => /^[^._].*\.go$/.test(name));
  if (files.length === 0) return undefined;
  const isProgram = files.some(
    (name) => !name.endsWith("_test.go") && declaresMain(readFileSync(join(folder, name), "utf8")),
  );
  return { written, folder, isTest: !isProgram || path.endsWith("_test.go") };
}

/** A generator beside a library is a package `main` that no build includes. */
const declaresMain = (text: string): boolean =>
  /^package main\b/m.test(text) && !/^\/\/ ?(?:go:build|\+build) ignore/m.test(text);

/** Tests also take the flags of `go test`. A binary refuses those of the compiler. */
export function argumentsFor({ isTest }: GoPackage, args: readonly string[]): readonly string[] {
  if (!isTest) return args;
  const { build, forBinary } = sortTestArguments(args);
  return [...build, ...forBinary];
}

/** The file that runs the tests of a program's package, if these arguments seem to be meant for them. */
export function meantTestsOf({ written, folder, isTest }: GoPackage, args: readonly string[]): string | undefined {
  const isMeant = args.some((word) => /^--?(?:test\.)?(?:run|skip|bench|count|short|failfast|race)(?:=|$)/.test(word));
  const file = isTest || !isMeant ? undefined : readdirSync(folder).find((name) => name.endsWith("_test.go"));
  return file && `${(written.endsWith(".go") ? dirname(written) : written).replace(/\/$/, "")}/${file}`;
}

export function nativeBuildOf(source: GoPackage): NativeBuild {
  const { folder, isTest, buildFlags = [] } = source;
  const binary = join(tmpdir(), `${basename(folder)}${isTest ? ".test" : ".bin"}`);
  const place = relative(".", folder) === "" ? [] : ["-C", relative(".", folder)];
  const build = ["go", ...(isTest ? ["test", ...place, "-c"] : ["build", ...place]), ...buildFlags, "-o", binary, "."];
  return { build, binary, argumentsOf: (args) => argumentsFor(source, args) };
}
