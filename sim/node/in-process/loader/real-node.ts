/*
 * Lets real Node load the files of a node as the simulator does: in a drill, and as a native guest. Hooks give it each own
 * file in its compiled form, and resolve the names in those files. Node itself loads the packages.
 */

import { readFileSync } from "node:fs";
import { isBuiltin, type LoadHookSync, type ResolveHookSync, registerHooks, runMain } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { NodeModule, NodeScript } from "../../../../scenarios/targets/store/node-script.ts";
import { bodyNames, type CompiledModule, type Compiler, compileModule, unlessBroken } from "./compile-module.ts";
import { checkAttributes, moduleOfBuild } from "./foreign-module.ts";
import { isTypeScript, Surroundings } from "./package-config.ts";
import { type RequestKind, resolveFile, withoutQuery } from "./resolve.ts";
import { type Transform, transformInChild } from "./transform.ts";

/** What a real process needs of a `NodeScript`. It is plain data. */
export interface RealScript extends Pick<NodeScript, "path" | "keepsModules" | "emitted"> {
  readonly modules: Readonly<Record<string, Omit<NodeModule, "code">>>;
  /** See `ownFilesOf`. */
  readonly own: readonly string[];
  /** The texts for Node, by the paths of those files. */
  readonly sources?: Readonly<Record<string, string>>;
}

/** The scheme of a module that stands for CommonJS or JSON, as a bundler offers it. */
const built = "faultline-built:";
/** Marks a name that is only resolved, and not imported. */
const onlyResolved = "faultline-resolve:";
const namespaceKey = "faultline.namespaceOf";

/** Faultline's bundler would replace the names of its properties, also in a text. */
const meta = "import.meta";
/** An own ES module also has the variables of CommonJS. */
const ownNames = {
  __dirname: `${meta}.dirname`,
  __filename: `${meta}.filename`,
  require: "$faultlineRequire",
  [`${meta}.resolve`]: "$faultlineResolve",
};
const ownText = `const $faultlineRequire = process.getBuiltinModule("node:module").createRequire(${meta}.url);
  const $faultlineResolve = (name) => ${meta}.resolve("${onlyResolved}" + name);`;
const moduleText =
  "const $faultlineModule = { exports: {} }; if (import.meta.main) $faultlineRequire.main = $faultlineModule;";

/** Runs the node as the main module of this process. */
export function startNode(script: RealScript): void {
  const { resolve, load } = new RealFiles(script, transformInChild);
  registerHooks({ resolve, load });
  const namespaceOf = (value: unknown, honoursMark: boolean): object => {
    const module = moduleOfBuild(() => value, honoursMark);
    module.evaluate();
    return module.namespace;
  };
  // esbuild repairs names with these helpers. As globals, they let the text of a function run on its own.
  const named = (target: object, value: string) => Object.defineProperty(target, "name", { value, configurable: true });
  Object.assign(globalThis, { [Symbol.for(namespaceKey)]: namespaceOf, __name: named, __name2: named });
  process.argv[1] = script.path;
  runMain(script.path);
}

export class RealFiles {
  readonly #script: RealScript;
  readonly #compiler: Compiler;
  readonly #compiled: Map<string, CompiledModule>;

  /** @param compiled the files so far. Any other is compiled when it is needed */
  constructor(script: RealScript, transform: Transform, compiled = new Map<string, CompiledModule>()) {
    const { keepsModules, emitted } = script;
    this.#script = script;
    this.#compiler = { around: new Surroundings(), transform, keepsModules, emittedOf: (path) => emitted?.[path] };
    this.#compiled = compiled;
  }

  readonly resolve: ResolveHookSync = (marked, context, next) => {
    const given = marked.replace(onlyResolved, "");
    if (given.startsWith(built)) return { url: given, importAttributes: {}, shortCircuit: true };
    const from = this.#ownPathAt(context.parentURL);
    const kind = context.conditions.includes("import") ? "import" : "require";
    const { specifier, query } = kind === "import" ? withoutQuery(given) : { specifier: given, query: "" };
    const path = from && this.#targetOf(specifier, from, kind);
    if (from === undefined || path === undefined || isBuiltin(path)) return next(path ?? given, context);
    const found = { url: pathToFileURL(path).href + query, shortCircuit: true };
    if (kind === "require" || given !== marked) return found;
    const url = this.#builtUrlOf(path, from, context.importAttributes);
    const isReexported = this.#moduleAt(from).imports?.some((it) => it.isReexported && it.specifier === given);
    if (url !== undefined && !isReexported) return { ...found, url, importAttributes: {} };
    return { ...found, importAttributes: path.endsWith(".json") ? { type: "json" } : {} };
  };

  readonly load: LoadHookSync = (url, context, next) => {
    if (url.startsWith(built)) return { format: "module", source: standInOf(url), shortCircuit: true };
    const path = this.#ownPathAt(url);
    if (path === undefined) return next(url, context);
    return { format: this.#moduleAt(path).format, source: this.sourceOf(path), shortCircuit: true };
  };

  /** Returns the text that Node runs for an own file. It ends with its source map. */
  sourceOf(path: string): string {
    const known = this.#script.sources?.[path];
    if (known !== undefined) return known;
    const { format, isOfNode, imports = [], forNode } = this.#compiledAt(path);
    if (format !== "module") return forNode.text;
    const define: Record<string, string> = { ...ownNames, ...(!isOfNode && { module: "$faultlineModule" }) };
    const text = (forNode.statements ?? []).reduceRight((text, { ss, se }, at) => {
      const request = imports[at];
      const target = request && !request.isReexported && this.#targetOf(request.specifier, path, "import");
      const url = target ? unlessBroken(() => this.#builtUrlOf(target, path, request.attributes)) : undefined;
      if (url === undefined) return text;
      // As in the simulator, a variable becomes a property of the namespace. esbuild can write neither `export` nor `[]` so.
      const namespace = bodyNames.namespace + at;
      let statement = `import ${namespace} from ${JSON.stringify(url)};`;
      for (const { name, value, isExported } of forNode.variables ?? []) {
        if (value.split(/[.[]/, 1)[0] !== namespace) continue;
        if (isExported || value.includes("[")) statement += `const ${name} = ${value};`;
        else define[name] = value;
      }
      return text.slice(0, ss) + statement + text.slice(ss, se).replace(/[^\n]/g, "") + text.slice(se);
    }, forNode.text);
    const banner = ownText + (isOfNode ? "" : moduleText);
    return this.#compiler.transform(text, { sourcefile: path, loader: "js", define, banner });
  }

  /** Undefined if Node's own rules apply to that import, as in the simulator's `Loader`. @throws for wrong attributes */
  #builtUrlOf(path: string, from: string, attributes: object = {}): string | undefined {
    const { isOfNode, isLenient = false } = this.#moduleAt(from);
    checkAttributes(path, attributes, isLenient);
    const honoursMark = !isOfNode;
    if (!/\.(?:[cm]?[jt]s|[jt]sx|json)$/.test(path) || !(honoursMark || this.#isOwn(path))) return undefined;
    return this.#moduleAt(path).format === "module" ? undefined : `${built}${honoursMark},${pathToFileURL(path).href}`;
  }

  /** Undefined if Node is to find the file, or to report that it is missing. */
  #targetOf(specifier: string, from: string, kind: RequestKind): string | undefined {
    if (isBuiltin(specifier)) return specifier;
    const known = this.#script.modules[from]?.targets?.[`${kind} ${specifier}`];
    return known ?? unlessBroken(() => resolveFile(this.#compiler.around, specifier, from, kind));
  }

  #ownPathAt(url: string | undefined): string | undefined {
    const path = url?.startsWith("file:") ? fileURLToPath(url) : undefined;
    return path !== undefined && this.#isOwn(path) && !path.endsWith(".json") ? path : undefined;
  }

  #isOwn(path: string): boolean {
    return this.#script.own.includes(path) || isTypeScript(path);
  }

  #moduleAt(path: string): Omit<NodeModule, "code"> {
    return this.#script.modules[path] ?? this.#compiledAt(path);
  }

  #compiledAt(path: string): CompiledModule {
    return this.#compiled.getOrInsertComputed(path, () =>
      compileModule(path, readFileSync(path, "utf8"), this.#compiler),
    );
  }
}

/** A statement imports the namespace as the default export, and `import()` gets it from `then`. */
function standInOf(url: string): string {
  const [honoursMark, ...file] = url.slice(built.length).split(",");
  return `import value from ${JSON.stringify(file.join())}${url.endsWith(".json") ? ' with { type: "json" }' : ""};
    const namespace = globalThis[Symbol.for("${namespaceKey}")](value, ${honoursMark});
    export default namespace;
    export const then = (resolve) => resolve(namespace);`;
}
