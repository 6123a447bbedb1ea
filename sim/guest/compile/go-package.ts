/*
 * Recognizes a Go package where a command could stand. Nothing that the system can execute counts as one.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join, relative, resolve } from "node:path";
import { BuildError } from "./build-error.ts";

export interface GoPackage {
  /** As the user has written it. */
  readonly written: string;
  readonly folder: string;
  /** True: its tests run. */
  readonly isTest: boolean;
}

/** How a package runs in real time. */
export interface NativeBuild {
  /** The words of the command that compiles it. */
  readonly build: readonly string[];
  readonly binary: string;
  readonly argumentsOf: (args: readonly string[]) => readonly string[];
}

/** The flags of `go test` that a test binary takes with a prefix. */
const testFlag = /^--?(run|skip|v|count|short|timeout|failfast|parallel|shuffle|list)(?==|$)/;

/**
 * A package is a folder with Go files, or one of these files. Its tests run if it is not the package `main`, or if the
 * file is one of its tests.
 *
 * @throws BuildError for a pattern of several packages
 */
export function goPackageOf(written: string): GoPackage | undefined {
  if (written.endsWith("/...")) {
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

/** Tests also take the flags of `go test`. */
export const argumentsFor = ({ isTest }: GoPackage, args: readonly string[]): readonly string[] =>
  isTest ? args.map((word) => word.replace(testFlag, "-test.$1")) : args;

export function nativeBuildOf(source: GoPackage): NativeBuild {
  const { folder, isTest } = source;
  const binary = join(tmpdir(), `${basename(folder)}${isTest ? ".test" : ".bin"}`);
  const place = relative(".", folder) === "" ? [] : ["-C", relative(".", folder)];
  const build = ["go", ...(isTest ? ["test", ...place, "-c"] : ["build", ...place]), "-o", binary, "."];
  return { build, binary, argumentsOf: (args) => argumentsFor(source, args) };
}

function isExecutable(path: string): boolean {
  const stat = existsSync(path) ? statSync(path) : undefined;
  return stat?.isFile() === true && (stat.mode & 0o111) !== 0;
}
