/*
 * The ES modules of one process, and the order in which they run.
 * Source: "Cyclic Module Records" in the specification of ECMAScript.
 */

import type { CompiledFile, Scope } from "./compiled-file.ts";
import { addExport, type ForeignModule, newNamespace } from "./foreign-module.ts";

/** Anything that `import` can name. Its namespace exists before it has run, and gets its properties later. */
export type Imported = EsModule | ForeignModule;

/** What an ES module needs of its loader. */
export interface ModuleHost {
  readonly scope: Scope;
  importOf(specifier: string, attributes?: object): Imported;
  beforeRun(): void;
}

export class EsModule {
  readonly namespace = newNamespace();
  readonly #file: CompiledFile;
  readonly #host: ModuleHost;
  #imports: readonly Imported[] = [];
  /** The imports of `export *`. */
  #stars: readonly Imported[] = [];
  /** Its body, which waits for its imports. Undefined until the module is linked. */
  #steps: { next(): unknown } | undefined;
  /** While it or its cycle is being evaluated: all such modules, and the first of them that it can reach. */
  #visit: { readonly stack: EsModule[]; lowest: number } | undefined;
  /** The module of its cycle that runs last. A module outside the cycle waits for that one. */
  #root: EsModule | undefined;
  #pending: Promise<unknown> | undefined;
  /** As under Node, each later import gets the same error. */
  #failure: { readonly thrown: unknown } | undefined;

  constructor(file: CompiledFile, host: ModuleHost) {
    this.#file = file;
    this.#host = host;
  }

  /** Whether it or one of its imports has an `await` at the top level. Call it after `link`. */
  awaits(seen = new Set<Imported>()): boolean {
    if (seen.has(this)) return false;
    seen.add(this);
    return this.#file.module.awaits === true || this.#imports.some((it) => it instanceof EsModule && it.awaits(seen));
  }

  /** Finds all modules that it imports, and runs none. @throws SyntaxError if one lacks a name that another imports */
  link(): void {
    const fresh: EsModule[] = [];
    try {
      this.#instantiate(fresh);
      for (const module of fresh) module.#reexport();
      for (const module of fresh) module.#requireNames();
    } catch (thrown) {
      for (const module of fresh) module.#steps = undefined;
      throw thrown;
    }
  }

  /** Runs it once. Returns a promise while it waits. If it `awaits`, one promise job must have passed since `link`. */
  evaluate(stack: EsModule[] = []): Promise<unknown> | undefined {
    if (this.#failure !== undefined) throw this.#failure.thrown;
    if (this.#root !== undefined) return this.#root.#pending;
    if (this.#visit !== undefined) return this.#pending;
    const position = stack.push(this) - 1;
    const visit = { stack, lowest: position };
    this.#visit = visit;
    try {
      const waits = this.#imports.flatMap((imported) => {
        const pending = imported.evaluate(stack);
        const other = imported instanceof EsModule ? imported.#visit : undefined;
        if (other?.stack === stack) visit.lowest = Math.min(visit.lowest, other.lowest);
        return pending ?? [];
      });
      this.#pending = waits.length === 0 ? this.#run() : Promise.all(waits).then(() => this.#run());
    } catch (thrown) {
      for (const module of stack.splice(0)) module.#failure = { thrown };
      throw thrown;
    }
    if (visit.lowest === position)
      for (const module of stack.splice(position)) [module.#visit, module.#root] = [undefined, this];
    return this.#pending;
  }

  #instantiate(fresh: EsModule[]): void {
    if (this.#steps !== undefined) return;
    fresh.push(this);
    const { imports = [] } = this.#file.module;
    this.#imports = imports.map(({ specifier, attributes }) => this.#host.importOf(specifier, attributes));
    this.#stars = this.#imports.filter((_, at) => imports[at]?.isReexported);
    const body = this.#file.bodyIn(this.#host.scope);
    this.#steps = Object(body(this.#offer, ...this.#imports.map((it) => it.namespace)));
    this.#steps?.next();
    for (const imported of this.#imports) if (imported instanceof EsModule) imported.#instantiate(fresh);
  }

  readonly #offer = (getters: Record<string, () => unknown>): void => {
    for (const [name, get] of Object.entries(getters))
      Object.defineProperty(this.namespace, name, { get, enumerable: true, configurable: true });
  };

  /** The modules that `export *` reaches, also through others. */
  get #reexported(): ReadonlySet<Imported> {
    const all = new Set(this.#stars);
    for (const module of all) if (module instanceof EsModule) for (const star of module.#stars) all.add(star);
    return all;
  }

  #reexport(): void {
    if (this.#stars.length === 0) return;
    const { namespace } = this;
    for (const module of this.#reexported) {
      const from: Record<string, unknown> = Object(module.namespace);
      for (const name of Object.keys(from)) if (name !== "default") addExport(namespace, name, () => from[name]);
    }
    // A namespace lists its names in alphabetical order.
    for (const name of Object.keys(namespace).sort()) {
      const descriptor = { ...Object.getOwnPropertyDescriptor(namespace, name) };
      Reflect.deleteProperty(namespace, name);
      Object.defineProperty(namespace, name, descriptor);
    }
  }

  /** Whether it gets further names only when it runs. */
  get isOpen(): boolean {
    return this.#stars.length > 0 && [...this.#reexported].some((it) => !(it instanceof EsModule) && it.isOpen);
  }

  #requireNames(): void {
    for (const [at, { specifier, names = [] }] of (this.#file.module.imports ?? []).entries()) {
      const imported = this.#imports[at];
      const name = names.find((it) => imported !== undefined && !(it in imported.namespace));
      if (name !== undefined && !imported?.isOpen)
        throw new SyntaxError(`The requested module '${specifier}' does not provide an export named '${name}'`);
    }
  }

  #run(): Promise<unknown> | undefined {
    if (this.isOpen) this.#reexport();
    this.#host.beforeRun();
    const result = this.#steps?.next();
    return this.#file.module.awaits ? Object(result) : undefined;
  }
}
