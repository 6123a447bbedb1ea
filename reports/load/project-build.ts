/*
 * Compiles TypeScript as the project's own build does, where esbuild would give another program. The metadata of
 * decorators needs the types of the whole project, so it comes from the project's `tsc`, which each version of
 * TypeScript has.
 */

import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, parse } from "node:path";
import { builtFilesRemedy, sourceMapLink } from "../../scenarios/targets/store/node-script.ts";
import { UsageError } from "../host/exit-code.ts";
import { compilerOf, type Tsconfig } from "../host/tsconfig.ts";

/** With these, tsc writes only JavaScript and its maps, and only below `outDir`. */
const onlyJavaScript = [
  "--noEmit false --noEmitOnError false --emitDeclarationOnly false --declaration false --declarationMap false",
  "--declarationDir null --composite false --incremental false --tsBuildInfoFile null --isolatedDeclarations false",
  "--sourceMap true --inlineSourceMap false --inlineSources false --sourceRoot null --mapRoot null --pretty false",
].join(" ");

/** Runs tsc at most once for each tsconfig.json. */
export class ProjectBuild {
  /** The JavaScript so far, each with its source map, by the paths of the sources. */
  readonly emitted: Record<string, string> = {};
  readonly #seen = new Set<string>();

  /** Returns undefined if tsc need not or cannot compile the file. @throws UsageError */
  readonly emittedOf = (path: string, tsconfig: Tsconfig): string | undefined => {
    if (!this.#seen.has(tsconfig.path)) {
      refuseTransformers(tsconfig);
      if (tsconfig.options.emitDecoratorMetadata)
        Object.assign(this.emitted, { ...emit(tsconfig.path), ...this.emitted });
      this.#seen.add(tsconfig.path);
    }
    return this.emitted[path];
  };
}

/** A plugin without `transform` serves only the editor. @throws UsageError */
function refuseTransformers({ path, options }: Tsconfig): void {
  const jsonIn = (name: string) => {
    const file = join(dirname(path), name);
    return existsSync(file) ? readFileSync(file, "utf8") : "";
  };
  const transformer = options.plugins?.find((plugin) => "transform" in plugin);
  const hasPlugins = (name: string): boolean => /"plugins"\s*:\s*\[\s*[^\s\]]/.test(jsonIn(name));
  const file = transformer === undefined ? ["nest-cli.json", ".swcrc"].find(hasPlugins) : "tsconfig.json";
  if (file === undefined) return;
  throw new UsageError(
    `${join(dirname(path), file)} has a plugin that changes the compiled code, and Faultline cannot run it; ${builtFilesRemedy}`,
  );
}

/** Returns nothing if the project has no TypeScript. Errors of types do not matter. @throws UsageError */
function emit(tsconfig: string): Record<string, string> {
  const compiler = compilerOf(tsconfig);
  if (compiler === undefined) return {};
  const { version, tsc } = compiler;
  const isAtLeast = (other: string): boolean => version.localeCompare(other, "en", { numeric: true }) >= 0;
  const flags = isAtLeast("5.6") ? `${onlyJavaScript} --noCheck` : onlyJavaScript.replace(/ --isolatedD\w+ false/, "");
  const [{ root }, out] = [parse(tsconfig), mkdtempSync(join(tmpdir(), "faultline-tsc-"))];
  try {
    const words = [tsc, "-p", tsconfig, "--rootDir", root, "--outDir", out];
    const { error, stdout, stderr } = spawnSync(process.execPath, [...words, ...flags.split(" ")], {
      maxBuffer: 2 ** 30,
    });
    if (error !== undefined) throw error;
    const maps = readdirSync(out, { recursive: true, encoding: "utf8" }).filter((it) => /\.[cm]?js\.map$/.test(it));
    // tsc also writes its guess at a file whose syntax is wrong.
    const lines = `${stdout}\n${stderr}`.trim().split("\n");
    const problems = maps.length === 0 ? lines : lines.filter((it) => /: error TS1(?:00\d|1[0-6]\d):/.test(it));
    if (problems.length > 0)
      throw new UsageError(
        [
          `TypeScript ${version} does not compile ${tsconfig}; correct that, or ${builtFilesRemedy}`,
          ...problems.slice(0, 10),
        ].join("\n  "),
      );
    return Object.fromEntries(
      maps.map((name) => {
        const map: { readonly sources: readonly string[] } = JSON.parse(readFileSync(join(out, name), "utf8"));
        const source = join(root, dirname(name), parse(decodeURI(map.sources[0] ?? "")).base);
        const link = sourceMapLink(
          Buffer.from(JSON.stringify({ ...map, sources: [parse(source).base] })).toString("base64"),
        );
        const code = readFileSync(join(out, name.replace(/\.map$/, "")), "utf8");
        return [source, code.slice(0, code.lastIndexOf("//# source")) + link];
      }),
    );
  } finally {
    rmSync(out, { recursive: true });
  }
}
