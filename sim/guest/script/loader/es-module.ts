/*
 * The namespaces of one process, and the order in which its ES modules run.
 * Source: "Cyclic Module Records" in the specification of ECMAScript.
 */

import type { CompiledFile, Scope } from "./compiled-file.ts";

/** Anything that `import` can name. */
export interface Imported {
  /** It exists before the module has run, and gets its properties later. */
  readonly namespace: object;
  /** Finds all modules that it imports, and runs none. */
  link(): void;
  /** Runs it once. Returns a promise while it waits at its top level. */
  evaluate(): Promise<void> | undefined;
}

const { defineProperty, hasOwn } = Object;

const newNamespace = (): object => defineProperty(Object.create(null), Symbol.toStringTag, { value: "Module" });

function addExport(namespace: object, name: string, get: () => unknown): void {
  if (!hasOwn(namespace, name)) defineProperty(namespace, name, { get, enumerable: true, configurable: true });
}

/** A namespace lists its names in alphabetical order. */
function sortNames(namespace: object): void {
  for (const name of Object.keys(namespace).sort()) {
    const descriptor = { ...Object.getOwnPropertyDescriptor(namespace, name) };
    Reflect.deleteProperty(namespace, name);
    defineProperty(namespace, name, descriptor);
  }
}

/** CommonJS, JSON or a built-in module, as `import` sees it. */
export class ForeignModule implements Imported {
  readonly namespace = newNamespace();
  readonly #load: () => unknown;
  readonly #honoursMark: boolean;
  #isLoaded = false;

  /** @param honoursMark with `__esModule`, the default export is the property `default`. Only builds do that, not Node */
  constructor(load: () => unknown, honoursMark: boolean) {
    this.#load = load;
    this.#honoursMark = honoursMark;
  }

  link(): void {}

  evaluate(): undefined {
    if (this.#isLoaded) return;
    const [{ namespace }, value] = [this, this.#load()];
    const members: Record<string, unknown> = Object(value);
    this.#isLoaded = true;
    if (!this.#honoursMark || !members["__esModule"]) addExport(namespace, "default", () => value);
    if (members !== value) return;
    Object.setPrototypeOf(namespace, Object.getPrototypeOf(value));
    for (const name of Object.getOwnPropertyNames(value)) {
      const enumerable = Object.getOwnPropertyDescriptor(value, name)?.enumerable === true;
      if (!hasOwn(namespace, name)) defineProperty(namespace, name, { get: () => members[name], enumerable });
    }
  }
}

/** What an ES module needs of its loader. */
export interface ModuleHost {
  readonly scope: Scope;
  importOf(specifier: string): Imported;
  beforeRun(): void;
}

export class EsModule implements Imported {
  readonly namespace = newNamespace();
  readonly #file: CompiledFile;
  readonly #host: ModuleHost;
  #imports: readonly Imported[] = [];
  #run: (() => unknown) | undefined;
  #state: "new" | "linked" | "begun" | { readonly thrown: unknown } = "new";
  #pending: Promise<void> | undefined;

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

  link(): void {
    if (typeof this.#state === "object") throw this.#state.thrown;
    if (this.#state !== "new") return;
    this.#state = "linked";
    this.#keepingError(() => {
      const { imports = [], awaits } = this.#file.module;
      this.#imports = imports.map(({ specifier }) => this.#host.importOf(specifier));
      const [body, namespaces] = [this.#file.bodyIn(this.#host.scope), this.#imports.map((it) => it.namespace)];
      const begin = () => body(this.#offer, ...namespaces);
      if (awaits) this.#run = begin;
      else {
        const steps: Iterator<undefined> = Object(begin());
        steps.next();
        this.#run = () => void steps.next();
      }
      for (const [at, imported] of this.#imports.entries()) {
        imported.link();
        this.#reexport(at);
      }
    });
  }

  evaluate(): Promise<void> | undefined {
    if (typeof this.#state === "object") throw this.#state.thrown;
    if (this.#state === "begun") return this.#pending;
    this.#state = "begun";
    this.#keepingError(() => {
      const waits = this.#imports.flatMap((imported, at) => {
        const pending = imported.evaluate();
        this.#reexport(at);
        return pending ?? [];
      });
      this.#pending = waits.length === 0 ? this.#finish() : Promise.all(waits).then(() => this.#finishLate());
    });
    return this.#pending;
  }

  readonly #offer = (getters: Record<string, () => unknown>): void => {
    for (const [name, get] of Object.entries(getters)) {
      // Its own export hides one of `export *`.
      defineProperty(this.namespace, name, { get, enumerable: true, configurable: true });
    }
  };

  /** CommonJS has its names only after it has run, so this happens more than once. */
  #reexport(at: number): void {
    if (!this.#file.module.imports?.[at]?.isReexported) return;
    const from: Record<string, unknown> = Object(this.#imports[at]?.namespace);
    for (const name of Object.keys(from)) if (name !== "default") addExport(this.namespace, name, () => from[name]);
  }

  #finishLate(): Promise<void> | undefined {
    for (const at of this.#imports.keys()) this.#reexport(at);
    return this.#finish();
  }

  #finish(): Promise<void> | undefined {
    this.#requireNames();
    if (this.#reexports) sortNames(this.namespace);
    this.#host.beforeRun();
    const result = this.#run?.();
    return result === undefined ? undefined : Object(result);
  }

  /** A module in a cycle may still lack names that it will get. */
  #requireNames(): void {
    for (const [at, { specifier, names = [] }] of (this.#file.module.imports ?? []).entries()) {
      const imported = this.#imports[at];
      if (!(imported instanceof EsModule) || imported.#reexports || imported.#file.module.awaits) continue;
      const name = names.find((it) => !(it in imported.namespace));
      if (name !== undefined)
        throw new SyntaxError(`The requested module '${specifier}' does not provide an export named '${name}'`);
    }
  }

  get #reexports(): boolean {
    return this.#file.module.imports?.some((it) => it.isReexported) === true;
  }

  /** As under Node, each later import of a module that has failed gets the same error. */
  #keepingError(work: () => void): void {
    try {
      work();
    } catch (thrown) {
      this.#state = { thrown };
      throw thrown;
    }
  }
}
