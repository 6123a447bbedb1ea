/*
 * Compiles a user's Go package, or its tests, for `faultline run` and `simulate`. Go's own cache makes each build after the
 * first short.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { explainFailure } from "./build-failure.ts";
import { type BuildObserver, inWorkshop } from "./builder.ts";
import { GoFailure } from "./go/go-failure.ts";
import { readWholeProgram } from "./go/toolchain.ts";
import { onLinux } from "./linux-files.ts";
import { copyModule, type ModuleCopy } from "./module-copy.ts";
import { compileGuest } from "./package-build.ts";
import { type GoPackage, type NativeBuild, nativeBuildOf } from "./sources/go-package.ts";
import { goVersionsOf } from "./sources/local-modules.ts";

export interface BuiltPackage extends GoPackage {
  readonly bytes: Uint8Array;
  /** The files and flags that a build on Linux has, and this one lacks. */
  readonly untested: readonly Untested[];
}

/** Returns what a user can do with a package that cannot run in virtual time. */
export type RealTimeAdvice = (native: NativeBuild) => string;

/** @throws BuildError */
export async function buildPackage(
  guessed: GoPackage,
  observer: BuildObserver,
  adviceOf: RealTimeAdvice,
): Promise<BuiltPackage> {
  const work = mkdtempSync(join(tmpdir(), "faultline-go-"));
  let source = guessed;
  const advice = (): string => adviceOf(nativeBuildOf(source));
  try {
    return await inWorkshop(work, { asked: goVersionsOf(source.folder), advice }, observer, async (workshop) => {
      const module = await copyModule(workshop.go, { ...source, work: workshop.work });
      source = await withTrueKind(guessed, module);
      const untested = await compileGuest({ source, module, workshop, isServer: false, advice });
      return { ...source, bytes: readWholeProgram(workshop.output), untested };
    });
  } catch (error) {
    if (!(error instanceof GoFailure)) throw error;
    throw explainFailure(error, { written: source.written, packages: [], advice: advice() });
  } finally {
    // An interrupted compiler may still be writing.
    rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** A library may contain "package main" in a template, or in a file that a build tag excludes. Go knows its name. */
async function withTrueKind(source: GoPackage, module: ModuleCopy): Promise<GoPackage> {
  if (source.isTest) return source;
  const [{ Name: name = "main" } = {}] = await module.list(["-find", "."], onLinux);
  return { ...source, isTest: name !== "main" };
}
