/*
 * A store file with all its packages, as one script. Each run evaluates it anew, because clients keep state such as
 * counters of ids. Threads find it in the cache by its hash, so an edit during a campaign changes nothing.
 */

import { existsSync, readFileSync } from "node:fs";
import { url as inspectorUrl } from "node:inspector";
import { createRequire, SourceMap } from "node:module";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import type { Plan, PlannedStore } from "../../../scenarios/plan/plan.ts";
import { type StoreFacts, validStore } from "../../../scenarios/targets/store/facts.ts";
import type { NodeScript } from "../../../scenarios/targets/store/node-script.ts";
import { type GivenSettings, Settings } from "../../../scenarios/targets/store/settings.ts";
import { type Store, store } from "../../../scenarios/targets/store/store.ts";
import type { StoreSource } from "../../../scenarios/targets/store/store-error.ts";
import type { Source } from "../../../scenarios/verdict/run-result.ts";
import type { Untested } from "../../../scenarios/verdict/untested.ts";
import { hashOf } from "../../go/compile/cache.ts";
import { RemovedFromCache } from "../../go/compile/go/build-error.ts";
import { keepFile, keptPathOf } from "./shared-cache.ts";

export interface StoreCode {
  /** As the user typed it, without the settings. */
  readonly name: string;
  /** The real path of the file. */
  readonly path: string;
  readonly settings: GivenSettings;
  /** The body of a CommonJS module. */
  readonly code: string;
  readonly sourceMap: string;
}

/** What a thread needs of a store. */
export interface StoredScript extends StoreCode {
  /** The text of `--target`. */
  readonly target: string;
  readonly facts: StoreFacts;
  /** What the builds of its commands lack. */
  readonly untested: readonly Untested[];
  /** Set if `prepare` makes other certificates each time. All runs then get the files that are kept under this name. */
  readonly keptFiles?: string;
  /** With `inProcess`, by their names in `start`: the modules of the nodes, or the paths that native guests run instead. */
  readonly scripts?: Readonly<Record<string, NodeScript>>;
  readonly compiledFiles?: Readonly<Record<string, string>>;
  /** See `NativeCommand`. */
  readonly ownPaths?: readonly string[];
  /** The real files on which the nodes' first start depends. */
  readonly sources: readonly Source[];
}

const scriptName = "store-file";

export class StoreScript implements StoreSource {
  readonly name: string;
  readonly #bundled: StoreCode;
  #run: ReturnType<typeof compileFunction> | undefined;
  #places: SourceMap | undefined;

  constructor(bundled: StoreCode) {
    this.name = bundled.name;
    this.#bundled = bundled;
  }

  /** Call it in virtual time. @throws the file's own error, or one that names the wrong part */
  evaluate(planned?: Plan["settings"]): Store {
    const { code, path } = this.#bundled;
    const [module, settings] = [{ exports: {} }, new Settings(this.#bundled.settings, planned)];
    const ofNode = createRequire(path);
    const require = (name: string): unknown =>
      name === "faultline" ? { store, coreStore: store, setting: settings.setting } : ofNode(name);
    this.#run ??= this.#compiled(code);
    this.#run(module, module.exports, require, path);
    return validStore(module.exports, settings);
  }

  /** A debugger gets the sources. */
  #compiled(code: string): ReturnType<typeof compileFunction> {
    const map = (): string => {
      const sourceRoot = pathToFileURL(`${dirname(this.#bundled.path)}/`).href;
      const text = JSON.stringify({ ...JSON.parse(this.#bundled.sourceMap), sourceRoot });
      // Vite would take the whole comment for that of Faultline's own bundle.
      return ["\n//", `sourceMappingURL=data:application/json;base64,${Buffer.from(text).toString("base64")}`].join(
        "# ",
      );
    };
    const parameters = ["module", "exports", "require", "$faultlineEntry"];
    return compileFunction(inspectorUrl() === undefined ? code : code + map(), parameters, { filename: scriptName });
  }

  readonly placeOf = (stack: string): string =>
    this.#placesIn(stack).find((place) => !place.includes("node_modules")) ?? "";

  /** Replaces each place in the script by that in its source. */
  withSources(text: string): string {
    return text.replace(new RegExp(`${scriptName}:\\d+:\\d+`, "g"), (frame) => this.#placesIn(frame)[0] ?? frame);
  }

  #placesIn(stack: string): readonly string[] {
    return [...stack.matchAll(new RegExp(`${scriptName}:(\\d+):(\\d+)`, "g"))].flatMap(([, line, column]) => {
      this.#places ??= new SourceMap(JSON.parse(this.#bundled.sourceMap));
      const entry = this.#places.findEntry(Number(line) - 1, Number(column) - 1);
      return "originalSource" in entry
        ? `${entry.originalSource}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
        : [];
    });
  }
}

/** The hash of a script is equal on all machines. Its name and its path are not, so they belong to the file's name. */
const fileOf = ({ target, hash, native }: PlannedStore): string =>
  `${hash}-${hashOf(target.startsWith(".") ? resolve(target) : target)}${native ? "-native" : ""}.json`;

export function keepScript(planned: PlannedStore, script: StoredScript): void {
  keepFile(fileOf(planned), JSON.stringify(script));
  loaded.delete(keptPathOf(fileOf(planned)));
}

const loaded = new Map<string, { readonly stored: StoredScript; readonly script: StoreScript }>();

/** A thread reads each script once. @throws BuildError */
export function keptScript(planned: PlannedStore) {
  const file = keptPathOf(fileOf(planned));
  const known = loaded.get(file);
  if (known !== undefined) return known;
  if (!existsSync(file)) throw new RemovedFromCache(`${file} was removed`);
  const stored: StoredScript = JSON.parse(readFileSync(file, "utf8"));
  const read = { stored, script: new StoreScript(stored) };
  loaded.set(file, read);
  return read;
}
