/*
 * Turns a package with a version into a folder, which is then compiled like a user's own. Unlike `go install`, this obeys
 * the lines `replace` of its module, and lets an overlay change its files.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import type { Workshop } from "./builder.ts";
import { cacheFolder, hashOf } from "./cache.ts";
import { BuildError } from "./go/build-error.ts";
import { GoFailure } from "./go/go-failure.ts";
import { directivesIn, replacedIn, textOf } from "./go/go-mod.ts";
import type { PublishedPackage } from "./sources/command-source.ts";

/** As `go mod download -json` describes it. */
interface Download {
  readonly Path: string;
  readonly Version: string;
  readonly Dir: string;
  readonly GoMod: string;
}

/** @returns the folder of the package, and the version for which a commit stands @throws BuildError, GoFailure */
export async function unpack(
  published: PublishedPackage,
  workshop: Workshop,
): Promise<{ readonly folder: string; readonly version: string }> {
  const module = await download(published, workshop);
  // Go's own cache recognizes the files only at the same path.
  const root = join(cacheFolder(), "modules", hashOf(`${module.Path}@${module.Version}`));
  if (!existsSync(root)) {
    const copy = join(workshop.work, "_module");
    copyFolder(module.Dir, copy);
    writeFileSync(join(copy, "go.mod"), readFileSync(module.GoMod));
    const changes = withoutLocalReplacements(copy, module.Version);
    await workshop.go.ask({ folder: copy, variables: {} }, "mod", "edit", "-fmt", ...changes);
    mkdirSync(dirname(root), { recursive: true });
    try {
      renameSync(copy, root);
    } catch (error) {
      // Another command may have been faster.
      if (!existsSync(root)) throw error;
    }
  }
  return { folder: join(root, published.path.slice(module.Path.length)), version: module.Version };
}

async function download({ path, version }: PublishedPackage, { go, work }: Workshop): Promise<Download> {
  const failures: GoFailure[] = [];
  let found: string | undefined;
  for (const module of modulesThatMayHold(path)) {
    try {
      const ask = (...flags: string[]) =>
        go.ask({ folder: work, variables: {} }, "mod", "download", ...flags, `${module}@${version}`);
      // With -json, the error would be a part of the standard output.
      await ask();
      const downloaded: Download = JSON.parse(await ask("-json"));
      if (existsSync(join(downloaded.Dir, path.slice(module.length)))) return downloaded;
      found = module;
    } catch (error) {
      if (!(error instanceof GoFailure)) throw error;
      failures.push(error);
    }
  }
  const [failure] = failures;
  if (found !== undefined || failure === undefined)
    throw new BuildError(`the module ${found}@${version} has no package ${path}; check the path after the module's`);
  if (!showsUnknownVersion(failure.message)) throw failure.asDownloadOf(`${path}@${version}`);
  throw failure.explainedAs(
    `Go finds no version ${version} of ${path}; check both, for example with "go list -m -versions ${modulesThatMayHold(path)[0]}"`,
  );
}

/** The likeliest comes first, because a wrong path can take Go many seconds. */
export function modulesThatMayHold(path: string): readonly string[] {
  const parts = path.split("/");
  const shortest = Math.min(
    parts.length,
    /^(?:github\.com|gitlab\.com|bitbucket\.org|golang\.org)\//.test(path) ? 3 : 2,
  );
  const prefixes = parts.map((_, last) => parts.slice(0, last + 1).join("/"));
  const hasMajor = (prefix: string): boolean => /[/.]v(?:[2-9]|\d\d+)$/.test(prefix);
  const likely = [...prefixes.filter(hasMajor), ...prefixes.slice(shortest - 1)];
  return [...new Set(shortest === 3 ? likely : [...likely, ...prefixes])];
}

/** Proxies differ in the status with which they refuse a version. */
export const showsUnknownVersion = (output: string): boolean =>
  /unknown revision|invalid version|\.info: (?:403|404|410) /.test(output);

/** The files of the module cache are read-only. A published module has the list of its vendor folder, but not the code. */
function copyFolder(from: string, to: string): void {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [original, copy] = [join(from, entry.name), join(to, entry.name)];
    if (entry.name === "vendor" && existsSync(join(original, "modules.txt"))) continue;
    if (entry.isDirectory()) copyFolder(original, copy);
    else if (!entry.name.endsWith("_test.go")) writeFileSync(copy, readFileSync(original));
  }
}

/**
 * A published module lacks the other modules of its repository, so their published releases take their place. If it
 * requires only a placeholder, the module of the same version does.
 */
function withoutLocalReplacements(folder: string, version: string): readonly string[] {
  const text = textOf(join(folder, "go.mod"));
  const required = new Map(directivesIn(text, "require").map(([module, release = ""]) => [module, release]));
  return replacedIn(text, folder)
    .filter(([, replacement]) => isAbsolute(replacement))
    .flatMap(([module]) => [
      `-dropreplace=${module}`,
      ...(/^v\d+\.0\.0(?:-0001\d+-0+)?$/.test(required.get(module) ?? "") ? [`-require=${module}@${version}`] : []),
    ]);
}
