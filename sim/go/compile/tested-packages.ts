/*
 * Finds the packages that a pattern such as `./...` stands for. Go decides, so build tags, `testdata` and
 * further modules count as under `go test` on Linux.
 */
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { type BuildObserver, inWorkshop } from "./builder.ts";
import { failedAs } from "./go/go-failure.ts";
import { onLinux } from "./linux-files.ts";
import { copyModule } from "./module-copy.ts";
import { goPackageOf, isPattern } from "./sources/go-package.ts";
import { goVersionsOf } from "./sources/local-modules.ts";

export interface FoundPackage {
  /** The word with which `faultline run` runs its tests. */
  readonly written: string;
  readonly hasTests: boolean;
}

/**
 * @param written a pattern, or the word of one package
 * @throws BuildError
 */
export async function testedPackagesOf(
  written: string,
  buildFlags: readonly string[],
  observer: BuildObserver,
): Promise<readonly FoundPackage[]> {
  const root = written.replace(/\/\.\.\.$/, "");
  if (written.endsWith(".go")) return [{ written, hasTests: true }];
  const [folder, pattern] = existsSync(root)
    ? [resolve(root), isPattern(written) ? "./..." : "."]
    : [resolve(), written];
  const work = mkdtempSync(join(tmpdir(), "faultline-go-"));
  try {
    const all = await inWorkshop(work, { asked: goVersionsOf(folder) }, observer, async (workshop) => {
      const module = await copyModule(workshop.go, { folder, work: workshop.work, buildFlags });
      return module.list(["-find", pattern], { ...onLinux, CGO_ENABLED: "1" });
    });
    return all.map(({ Dir: found = "", TestGoFiles = [], XTestGoFiles = [] }) => {
      const [file] = [...TestGoFiles, ...XTestGoFiles];
      const path = relative(".", found)
        .replace(/^(?!\.\.(?:\/|$))/, "./")
        .replace(/^\.\/$/, ".");
      const hasTests = file !== undefined;
      return { written: hasTests && !goPackageOf(path)?.isTest ? `${path}/${file}` : path, hasTests };
    });
  } catch (error) {
    return failedAs(`Go cannot list the packages of ${written}`)(error);
  } finally {
    rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  }
}
