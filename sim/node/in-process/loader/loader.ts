/*
 * The `require` and the `import` of one process. Each file has one instance, however it is named.
 * Source: "CommonJS modules" and "ECMAScript modules" in Node's documentation.
 */

import fs from "node:fs";
import { createRequire, findPackageJSON, isBuiltin } from "node:module";
import { dirname, extname, isAbsolute, join, relative, resolve as resolvePath } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { isNative } from "../../../../scenarios/targets/store/package-names.ts";
import { check } from "../../sandbox/dry-run.ts";
import { missingAddon, missingModule } from "../absences.ts";
import type { ProjectFiles } from "../files/project-files.ts";
import type { ScriptProcess } from "../loop/process.ts";
import type { ScriptProgram } from "../program.ts";
import { CompiledFile, type Scope } from "./compiled-file.ts";
import { EsModule, type Imported } from "./es-module.ts";
import {
  attributesIn,
  builtInModule,
  checkAttributes,
  type ForeignModule,
  moduleOfBuild,
  moduleOfNode,
} from "./foreign-module.ts";
import { isOfPackage, upwardsFrom } from "./package-config.ts";
import { isHidden, type RequestKind } from "./resolve.ts";

/** What a loader is made of. */
export interface LoaderParts {
  readonly program: ScriptProgram;
  readonly project: ProjectFiles;
  readonly global: object;
  builtIn(name: string): unknown;
  /** Whether the simulated disk has a file at that absolute path. */
  isOnDisk(path: string): boolean;
  /** Runs the work with the view of the simulator. */
  outside<Result>(work: () => Result): Result;
  /** The top level of a file is about to run. */
  beforeRun(): void;
}

type Hook = (module: CommonModule, path: string) => void;

const pathAt = (place: string | URL): string =>
  String(place).startsWith("file:") ? fileURLToPath(place) : String(place);

/** The variable `module`. */
class CommonModule {
  id: string;
  readonly path: string;
  exports: unknown = {};
  readonly filename: string;
  loaded = false;
  readonly children: CommonModule[] = [];
  readonly #parent: CommonModule | null | undefined;
  readonly #loader: Loader;

  constructor(filename: string, parent: CommonModule | null | undefined, loader: Loader) {
    this.id = filename;
    this.path = dirname(filename);
    this.filename = filename;
    this.#parent = parent;
    this.#loader = loader;
  }

  /** Null for the file of the command, and undefined for a file that `import` has loaded. */
  get parent(): CommonModule | null | undefined {
    return this.#parent;
  }

  get paths(): string[] {
    return upwardsFrom(this.path).map((folder) => join(folder, "node_modules"));
  }

  require(specifier: string): unknown {
    return this.#loader.require(specifier, this);
  }

  /** A hook of `require.extensions` calls it with the code that it has made. */
  _compile(code: string, path: string): void {
    this.#loader.run(new CompiledFile(path, { format: "commonjs", code }, path), this);
  }
}

export class Loader {
  readonly #owner: ScriptProcess;
  readonly #parts: LoaderParts;
  /** As `require.cache`. A program may delete a file from it, to load that again. */
  readonly #cache: Record<string, CommonModule | undefined> = Object.create(null);
  readonly #imported = new Map<string, Imported>();
  readonly #hooks: Record<string, Hook | undefined>;
  #main: CommonModule | undefined;

  constructor(owner: ScriptProcess, parts: LoaderParts) {
    this.#owner = owner;
    this.#parts = parts;
    const load: Hook = (module, path) => this.run(this.#fileAt(path), module);
    this.#hooks = Object.assign(Object.create(null), { ".js": load, ".json": load, ".node": load });
  }

  /** Runs the file of the command. The promise is for the end of its top level. */
  readonly start = async (): Promise<void> => {
    const { path, isModule } = this.#parts.program.script;
    const file = this.#fileAt(path);
    if (isModule) return void (await this.#evaluated(this.#esModuleOf(file, "")));
    const main = Object.assign(new CommonModule(path, null, this), { id: "." });
    this.#main = main;
    this.#load(main);
  };

  /** As `createRequire`. */
  readonly requireAt = (place: string | URL): unknown => {
    check(createRequire, [place]);
    const path = pathAt(place);
    return this.#requireOf(new CommonModule(path.endsWith("/") ? `${path}noop.js` : path, null, this));
  };

  /** As `findPackageJSON`. */
  readonly findManifest = (...given: [specifier: string | URL, base?: string | URL]): string | undefined => {
    const [specifier, base = "/"] = given;
    const isPlace = (it: unknown): boolean => typeof it === "string" || it instanceof URL;
    if (!isPlace(specifier) || !isPlace(base)) return check(findPackageJSON, given);
    const [name, from] = [pathAt(specifier), pathAt(base)];
    const { program, outside } = this.#parts;
    if (!/^[./]/.test(name)) return program.manifestOf(this.#resolved(name, from, "import"), outside);
    const path = resolvePath(from.endsWith("/") ? from : dirname(from), name);
    // Node does not look for a folder whose URL ends with a slash.
    const isFolder = /(?:^|\/)\.{0,2}$/.test(name);
    if (!isFolder && !(path in program.script.modules) && !fs.existsSync(path))
      throw this.#missing(name, from, "import");
    return program.manifestOf(join(path, "noop.js"), outside);
  };

  /** For an `import()` in a text that the program gives to `eval` or `Function`. */
  readonly importInText = (specifier: unknown, options?: unknown): Promise<unknown> =>
    this.#importerOf(this.#fileAt(this.#parts.program.callingFile))(specifier, options);

  /** As `require.main`. */
  get main(): object | undefined {
    return this.#main;
  }

  require(specifier: string, parent: CommonModule): unknown {
    if (typeof specifier !== "string")
      throw Object.assign(new TypeError('The "id" argument must be of type string'), { code: "ERR_INVALID_ARG_TYPE" });
    const path = this.#find(specifier, parent.filename, "require");
    if (isBuiltin(path)) return this.#parts.builtIn(path);
    return this.#exportsAt(path, parent);
  }

  /** Runs the file as that module. */
  run(file: CompiledFile, module: CommonModule): void {
    const { format } = file.module;
    if (format === "json") module.exports = file.value();
    else if (format === "module") module.exports = this.#required(file);
    else {
      const body = file.bodyIn({ global: this.#parts.global, load: this.#importerOf(file) });
      this.#parts.beforeRun();
      body.call(module.exports, module.exports, this.#requireOf(module), module, file.path, file.folder);
    }
  }

  #requireOf(module: CommonModule): unknown {
    const resolve = (specifier: string, { paths }: { readonly paths?: readonly string[] } = {}): string => {
      const places = paths?.map((folder) => join(folder, "noop.js")) ?? [module.filename];
      const from = places.find((it) => this.#targetOf(specifier, it, "require") !== undefined) ?? module.filename;
      return this.#resolved(specifier, from, "require");
    };
    resolve.paths = (): string[] => module.paths;
    const require = (specifier: string): unknown => module.require(specifier);
    return Object.assign(require, { resolve, cache: this.#cache, main: this.#main, extensions: this.#hooks });
  }

  #exportsAt(path: string, parent: CommonModule | undefined): unknown {
    const cached = this.#cache[path];
    if (cached !== undefined) return cached.exports;
    const module = new CommonModule(path, parent, this);
    parent?.children.push(module);
    return this.#load(module);
  }

  #load(module: CommonModule): unknown {
    const path = module.filename;
    this.#cache[path] = module;
    try {
      (this.#hooks[extname(path)] ?? this.#hooks[".js"])?.(module, path);
      module.loaded = true;
    } finally {
      if (!module.loaded) delete this.#cache[path];
    }
    return module.exports;
  }

  /** What `require` returns for an ES module. */
  #required(file: CompiledFile): unknown {
    const module = this.#esModuleOf(file, "");
    module.link();
    if (module.awaits())
      throw Object.assign(new Error("require() cannot be used on an ESM graph with top-level await. Use import()"), {
        code: "ERR_REQUIRE_ASYNC_MODULE",
      });
    void module.evaluate();
    const { namespace } = module;
    if ("module.exports" in namespace) return namespace["module.exports"];
    if ("default" in namespace && !("__esModule" in namespace))
      Object.defineProperty(namespace, "__esModule", { value: true });
    return namespace;
  }

  /** Returns `import()` for that file. */
  #importerOf(from: CompiledFile) {
    const load = (given: unknown, options?: unknown): Promise<unknown> =>
      Promise.resolve().then(() => {
        const module = this.#importOf(String(given), from, attributesIn(options));
        return this.#evaluated(module)?.then(() => module.namespace) ?? module.namespace;
      });
    load.source = (): never => this.#owner.refuse("imports the source of a module");
    return load;
  }

  #evaluated(module: Imported): Promise<unknown> | undefined {
    if (!(module instanceof EsModule)) return module.evaluate();
    module.link();
    return module.awaits() ? Promise.resolve().then(() => module.evaluate()) : module.evaluate();
  }

  #importOf(given: string, from: CompiledFile, attributes: object = {}): Imported {
    const [, specifier = given, query = ""] = /^((?:\.|\/|file:)[^?]*)(\?.*)$/.exec(given) ?? [];
    const path = this.#find(specifier, from.path, "import");
    const { program, builtIn, outside } = this.#parts;
    if (path.endsWith(".wasm")) this.#owner.refuse(`imports WebAssembly as a module (${specifier})`);
    checkAttributes(path, attributes, from.module.isLenient === true);
    if (isBuiltin(path)) return this.#foreign(path.replace(/^node:/, ""), () => builtInModule(Object(builtIn(path))));
    const file = this.#fileAt(path);
    if (file.module.format === "module") return this.#esModuleOf(file, query);
    const [load, honoursMark] = [() => this.#exportsAt(path, undefined), !from.module.isOfNode];
    if (program.isJoined(from.path) && (honoursMark || program.isJoined(path)))
      return this.#foreign(`${honoursMark} ${path}`, () => moduleOfBuild(load, honoursMark));
    return this.#foreign(`node ${path}`, () => moduleOfNode(load, program.namesOf(file, outside)));
  }

  #foreign(key: string, make: () => ForeignModule): Imported {
    const module = this.#imported.get(key) ?? make();
    this.#imported.set(key, module);
    return module;
  }

  /** @param query as under Node, each gives the file another instance */
  #esModuleOf(file: CompiledFile, query: string): EsModule {
    const known = this.#imported.get(file.path + query);
    if (known instanceof EsModule) return known;
    const host = {
      scope: this.#scopeOf(file, query),
      importOf: (it: string, attributes?: object) => this.#importOf(it, file, attributes),
    };
    const module = new EsModule(file, { ...host, beforeRun: this.#parts.beforeRun });
    this.#imported.set(file.path + query, module);
    return module;
  }

  #scopeOf(file: CompiledFile, query: string): Scope {
    const { path, folder, url } = file;
    const resolve = (name: string): string => {
      if (/^(?:[./]|\w+:)/.test(name)) return new URL(name, url).href;
      const target = this.#resolved(name, path, "import");
      return isBuiltin(target) ? `node:${target.replace(/^node:/, "")}` : pathToFileURL(target).href;
    };
    const main = path === this.#parts.program.script.path;
    const meta = { url: url + query, filename: path, dirname: folder, main, resolve };
    const scope = { global: this.#parts.global, load: this.#importerOf(file), meta };
    if (!this.#parts.program.isJoined(path)) return scope;
    const module = new CommonModule(path, null, this);
    if (main && !file.module.isOfNode) this.#main = module;
    return { ...scope, require: this.#requireOf(module), filename: path, ...(!file.module.isOfNode && { module }) };
  }

  /** Returns the file that a request loads, or the name of a built-in module. */
  #find(specifier: string, from: string, kind: RequestKind): string {
    // A name such as "./util.node" may also stand for util.node.js.
    const isAddon =
      isNative(specifier) && !(/^[./]/.test(specifier) && this.#targetOf(specifier, from, kind)?.match(/\.[jt]s$/));
    if (isAddon) throw missingAddon(this.#owner, specifier, this.#nameOf(from));
    const path = this.#resolved(specifier, from, kind);
    if (isBuiltin(path)) return path;
    if (path.endsWith(".node")) throw missingAddon(this.#owner, specifier, this.#nameOf(from));
    const { program, project } = this.#parts;
    if (path in program.script.modules) return path;
    if (/^(?:\/|file:)/.test(specifier) && project.covers(from) && !project.covers(path) && !this.#isOnDisk(path))
      this.#owner.refuse(`loads ${path} outside its project`);
    return path;
  }

  #resolved(specifier: string, from: string, kind: RequestKind): string {
    const target = this.#targetOf(specifier, from, kind);
    if (target !== undefined) return target;
    if (specifier.startsWith("data:")) this.#owner.refuse("imports a data: URL");
    throw this.#missing(specifier, from, kind);
  }

  #missing(specifier: string, from: string, kind: RequestKind): Error {
    const path = specifier.startsWith("file:") ? fileURLToPath(specifier) : resolvePath(dirname(from), specifier);
    const isOwn = /^[./]|^file:/.test(specifier) && !isOfPackage(path) && this.#parts.project.covers(path);
    return missingModule(this.#owner, specifier, { importer: this.#nameOf(from), isImport: kind === "import", isOwn });
  }

  /** As in a stack. */
  #nameOf(path: string): string {
    return relative(dirname(this.#parts.program.script.path), path);
  }

  #targetOf(specifier: string, from: string, kind: RequestKind): string | undefined {
    if (isBuiltin(specifier)) return specifier;
    if (isHidden(specifier, from, kind)) return undefined;
    const path = specifier.startsWith("file:") ? fileURLToPath(specifier) : specifier;
    const own = isAbsolute(path) && [path, `${path}.js`, `${path}.json`].find((it) => this.#isOnDisk(it));
    return own || this.#parts.program.targetOf(specifier, from, kind, this.#parts.outside);
  }

  #isOnDisk(path: string): boolean {
    return !(path in this.#parts.program.script.modules) && this.#parts.isOnDisk(path);
  }

  #fileAt(path: string): CompiledFile {
    const { program, project, outside } = this.#parts;
    if (path in program.script.modules) return program.fileAt(path, outside);
    if (this.#isOnDisk(path)) {
      if (!path.endsWith(".json")) this.#owner.refuse(`loads code from its simulated disk (${path})`);
      return new CompiledFile(path, { format: "json", code: fs.readFileSync(path, "utf8") }, path);
    }
    project.noteRead(path);
    try {
      return program.fileAt(path, outside);
    } catch (thrown) {
      if (thrown instanceof SyntaxError) throw thrown;
      return this.#owner.refuse(`loads a file that Faultline cannot compile (${Object(thrown).message})`);
    }
  }
}
