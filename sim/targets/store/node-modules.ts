/*
 * Compiles the module of a node with `inProcess`, and each file that it names in plain text. All threads get these, so an
 * edit during a campaign does not change them. A file with a computed name is compiled when a node first loads it.
 */

import { readFileSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, relative } from "node:path";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { readTextFile } from "../../../reports/host/text-file.ts";
import { realPathOf } from "../../../reports/load/compile-node.ts";
import { ProjectBuild } from "../../../reports/load/project-build.ts";
import type { NodeModule, NodeScript } from "../../../scenarios/targets/store/node-script.ts";
import { isNative, packageNameOf } from "../../../scenarios/targets/store/package-names.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { type Compiler, compileModule, unlessBroken } from "../../node/in-process/loader/compile-module.ts";
import { isOfPackage, Surroundings } from "../../node/in-process/loader/package-config.ts";
import { isHidden, resolveFile } from "../../node/in-process/loader/resolve.ts";
import { transformOnThread } from "../../node/in-process/loader/transform.ts";

const sourceBytesMax = 16 * 2 ** 20;

/** @param file as `start` names it @throws UsageError */
export async function nodeScriptOf(file: string): Promise<NodeScript> {
  const [path, around, build] = [realPathOf(file), new Surroundings(), new ProjectBuild()];
  const compiler = { around, transform: await transformOnThread(), emittedOf: build.emittedOf };
  try {
    const built = new ModuleGraph(compiler, path);
    const keepsModules = built.needsModules;
    const graph = keepsModules ? new ModuleGraph({ ...compiler, keepsModules }, path) : built;
    const modules = Object.fromEntries(graph.modules);
    const hashed = [...graph.modules.values()].map(({ code, imports }) => [code, imports?.map((it) => it.specifier)]);
    return {
      path,
      project: around.projectOf(path),
      isModule: modules[path]?.format === "module",
      keepsModules,
      modules,
      emitted: Object.fromEntries(Object.entries(build.emitted).filter(([source]) => !graph.modules.has(source))),
      hash: hashOf(JSON.stringify(hashed)),
    };
  } catch (cause) {
    if (cause instanceof UsageError || cause instanceof TypeError || !(cause instanceof Error)) throw cause;
    const lines = cause.message.replaceAll(`${process.cwd()}/`, "").split("\n");
    throw new UsageError([`${path} does not compile:`, ...lines].join("\n  "), { cause });
  }
}

class ModuleGraph {
  readonly modules = new Map<string, NodeModule>();
  /**
   * An import that has become a `require` cannot load its file: that one awaits, or its package is only for `import`. Or
   * one file must stay an ES module, and would get another instance of a package than the converted files.
   */
  needsModules = false;
  readonly #compiler: Compiler;

  constructor(compiler: Compiler, entry: string) {
    this.#compiler = compiler;
    this.#addAll(entry);
  }

  /** Node needs all statements of `import` before it runs any code. Other requests may never happen, or be caught. */
  #addAll(entry: string): void {
    // Each loop also visits the files that it adds.
    const needed = new Set([entry]);
    for (const path of needed) {
      const { imports = [], targets } = this.#add(path);
      for (const { specifier } of imports) {
        const target = targets?.[`import ${specifier}`];
        if (target === undefined) this.#requireNoFile(specifier, path);
        else if (isSource(target)) needed.add(target);
      }
    }
    const possible = new Set(needed);
    for (const path of possible) {
      const module =
        this.modules.get(path) ?? (isOfPackage(path) ? unlessBroken(() => this.#add(path)) : this.#add(path));
      for (const target of Object.values(module?.targets ?? {})) if (isSource(target)) possible.add(target);
    }
    for (const module of [...this.modules.values()].filter(isConverted))
      for (const [request, target] of Object.entries(module.targets ?? {}))
        this.needsModules ||= request.startsWith("require") && this.#awaits(target);
  }

  /** Whether that file, or one that it imports, has an `await` at its top level. */
  #awaits(path: string): boolean {
    const reached = new Set([path]);
    for (const file of reached) {
      const { awaits, imports = [], targets } = this.modules.get(file) ?? {};
      if (awaits) return true;
      for (const { specifier } of imports) reached.add(targets?.[`import ${specifier}`] ?? file);
    }
    return false;
  }

  #add(path: string): NodeModule {
    const source = isOfPackage(path) ? readFileSync(path, "utf8") : readTextFile(path, sourceBytesMax);
    const { requests = [], ...module } = compileModule(path, source, this.#compiler);
    this.needsModules ||= module.isInconvertible === true;
    const targets: Record<string, string> = {};
    for (const request of [...(module.imports ?? []).map((it) => `import ${it.specifier}`), ...requests]) {
      const [kind, specifier] = [
        request.startsWith("import") ? "import" : "require",
        request.replace(/^\w+ /, ""),
      ] as const;
      if (isBuiltin(specifier) || isHidden(specifier, path, kind)) continue;
      const find = (as: typeof kind) => unlessBroken(() => resolveFile(this.#compiler.around, specifier, path, as));
      const target = find(kind);
      if (target !== undefined) targets[request] = target;
      else this.needsModules ||= isConverted(module) && find("import") !== undefined;
    }
    this.modules.set(path, { ...module, targets });
    return { ...module, targets };
  }

  /** Throws unless the import needs no file. */
  #requireNoFile(specifier: string, from: string): void {
    if (isBuiltin(specifier) || isNative(specifier)) return;
    const [{ around }, name, place] = [this.#compiler, packageNameOf(specifier), relative(process.cwd(), from)];
    if (name === "faultline") throw new Error(`${place}: a node cannot import "faultline"; only its store file can`);
    resolveFile(around, specifier, from, "import");
    if (/^[./#]|^\w+:/.test(specifier)) throw new Error(`${place}: Could not resolve "${specifier}"`);
    if (around.packageFor(name, from) !== undefined)
      throw new Error(`${place}: the package ${name} lacks the file for "${specifier}"; build that package first`);
    throw new UsageError(
      `${basename(from)}: the package ${name} is not installed; run: npm install --save-dev ${name}`,
    );
  }
}

const isConverted = ({ format, isOfNode }: NodeModule): boolean => format === "commonjs" && !isOfNode;

const isSource = (target: string): boolean => !isBuiltin(target) && !/\.(?:node|wasm)$/.test(target);
