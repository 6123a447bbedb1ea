/*
 * Finds the real file that a name stands for. It follows Node, and also accepts what a build of TypeScript does: `paths`,
 * a name without its ending, and the ending .js for a file in TypeScript.
 * Source: "All together" and "Resolution algorithm" in Node's documentation of modules.
 */

import { realpathSync, statSync } from "node:fs";
import { isBuiltin } from "node:module";
import { dirname, isAbsolute, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { accelerators, packageNameOf } from "../../../../scenarios/targets/store/package-names.ts";
import { packageMaps } from "./libraries.ts";
import { isOfPackage, isTypeScript, type Manifest, packageFoldersOf, type Surroundings } from "./package-config.ts";

/** How a module asks for another. A package may have one file for each. */
export type RequestKind = "import" | "require";

const ownEndings = [".tsx", ".ts", ".jsx", ".js", ".json", ".node"];
const builtEndings = [".js", ".json", ".node", ".ts"];

/**
 * Returns a real path, or the name of a built-in module to which `imports` leads.
 *
 * @param from the real path of the file that asks
 * @returns undefined if no such file exists
 * @throws an error with Node's code if a package does not export that name
 */
export function resolveFile(around: Surroundings, specifier: string, from: string, kind: RequestKind) {
  const found = new Search(around, from, kind).find(specifier);
  return found !== undefined && isAbsolute(found) ? realpathSync(found) : found;
}

/** Whether a node never gets that package: Faultline itself, or an optional native one that another package tries. */
export const isHidden = (specifier: string, from: string, kind: RequestKind): boolean =>
  specifier === "faultline" || (kind === "require" && accelerators.test(packageNameOf(specifier)) && isOfPackage(from));

class Search {
  readonly #around: Surroundings;
  readonly #from: string;
  readonly #conditions: readonly string[];

  constructor(around: Surroundings, from: string, kind: RequestKind) {
    const custom = isTypeScript(from) ? around.tsconfigOf(from)?.options.customConditions : undefined;
    this.#around = around;
    this.#from = from;
    this.#conditions = ["node", kind, "module-sync", ...(custom ?? [])];
  }

  find(specifier: string): string | undefined {
    if (specifier.startsWith("file:")) return this.#at(fileURLToPath(specifier));
    if (/^\.\.?(?:\/|$)/.test(specifier) || isAbsolute(specifier)) {
      const path = resolve(dirname(this.#from), specifier);
      return /(?:^|\/)\.{0,2}$/.test(specifier) ? this.#inFolder(path) : this.#at(path);
    }
    // Node ignores `paths`, so a built file must get the built form of a sibling package, and not its source.
    return isTypeScript(this.#from)
      ? (this.#aliased(specifier) ?? this.#ofPackage(specifier))
      : (this.#ofPackage(specifier) ?? this.#aliased(specifier));
  }

  #aliased(specifier: string): string | undefined {
    const places = this.#around.tsconfigOf(this.#from)?.aliasesOf(specifier) ?? [];
    return first(places, (place) => (/\.d\.[cm]?ts$/.test(place) ? undefined : this.#at(place)));
  }

  #ofPackage(specifier: string): string | undefined {
    const own = this.#around.manifestOf(this.#from);
    if (specifier.startsWith("#")) {
      if (own?.imports === undefined) return undefined;
      return first(packageMaps().resolveImports(own.imports, specifier, this.#conditions), (target) => {
        if (target.startsWith("./")) return this.#fileAt(join(own.folder, target));
        return isBuiltin(target) ? target : this.#ofPackage(target);
      });
    }
    const name = packageNameOf(specifier);
    if (own?.name === name && own.exports) return this.#exported(own, specifier);
    return first(packageFoldersOf(this.#from), (folder) => {
      const manifest = this.#around.manifestIn(join(folder, name));
      return manifest?.exports ? this.#exported(manifest, specifier) : this.#at(join(folder, specifier));
    });
  }

  #exported({ folder, exports }: Manifest, specifier: string): string | undefined {
    const subpath = specifier.slice(packageNameOf(specifier).length + 1);
    try {
      return first(packageMaps().resolveExports(exports ?? {}, subpath, this.#conditions), (it) =>
        this.#fileAt(join(folder, it)),
      );
    } catch (thrown) {
      const { code } = Object(thrown);
      if (code === undefined) throw thrown;
      const name = subpath === "" ? "." : `./${subpath}`;
      const message = `Package subpath '${name}' is not defined by "exports" in ${join(folder, "package.json")}`;
      throw Object.assign(new Error(message), { code });
    }
  }

  #at(path: string): string | undefined {
    return this.#fileAt(path) ?? this.#inFolder(path);
  }

  #inFolder(folder: string): string | undefined {
    if (typeOf(folder) !== "folder") return undefined;
    const { main } = this.#around.manifestIn(folder) ?? {};
    const places = typeof main === "string" ? [main, `${main}/index`, "index"] : ["index"];
    return first(places, (place) => this.#fileAt(join(folder, place)));
  }

  #fileAt(path: string): string | undefined {
    const endings = isTypeScript(this.#from) && !isOfPackage(path) ? ownEndings : builtEndings;
    const sources = [path.replace(/\.([cm]?)js$/, ".$1ts"), path.replace(/\.jsx?$/, ".tsx")];
    return [path, ...endings.map((ending) => path + ending), ...sources].find((it) => typeOf(it) === "file");
  }
}

function first(places: readonly string[], find: (place: string) => string | undefined): string | undefined {
  for (const place of places) {
    const found = find(place);
    if (found !== undefined) return found;
  }
  return undefined;
}

function typeOf(path: string): "file" | "folder" | undefined {
  try {
    const status = statSync(path, { throwIfNoEntry: false });
    return status && (status.isDirectory() ? "folder" : "file");
  } catch (thrown) {
    if (["ENOTDIR", "EACCES", "ENAMETOOLONG"].includes(Object(thrown).code)) return undefined;
    throw thrown;
  }
}
