/*
 * The package.json and the tsconfig.json that apply to a real file. Each is read once.
 */

import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { PathConditions, PathConditionsMap } from "resolve-pkg-maps";
import { type Tsconfig, Tsconfigs } from "../../../../reports/host/tsconfig.ts";

/** The fields of a package.json that decide how its files are found and loaded. */
export interface Manifest {
  readonly folder: string;
  readonly name?: string;
  readonly type?: string;
  readonly main?: unknown;
  readonly exports?: PathConditions | null;
  readonly imports?: PathConditionsMap;
  readonly workspaces?: unknown;
}

/** Files that mark the root of a workspace, beside the field `workspaces`. */
const workspaceMarkers = ["pnpm-workspace.yaml", "lerna.json", "nx.json", "rush.json"];

/** Whether an installer has written the file. The real path of a workspace's own package has no such folder. */
export const isOfPackage = (path: string): boolean => /[\\/]node_modules[\\/]/.test(path);

export const isTypeScript = (path: string): boolean => /\.(?:[cm]?ts|tsx)$/.test(path);

/** The folder, and then those above it. */
export const upwardsFrom = (folder: string): string[] =>
  dirname(folder) === folder ? [folder] : [folder, ...upwardsFrom(dirname(folder))];

/** The folders in which a file finds packages. As for a store file, those of the working directory come last. */
export const packageFoldersOf = (file: string): string[] =>
  [...upwardsFrom(dirname(file)), ...upwardsFrom(process.cwd())].map((folder) => join(folder, "node_modules"));

/** Each method throws an error that names a file of settings which is not valid. */
export class Surroundings {
  readonly #manifests = new Map<string, Manifest | undefined>();
  readonly #tsconfigs = new Tsconfigs();

  manifestIn(folder: string): Manifest | undefined {
    if (!this.#manifests.has(folder)) this.#manifests.set(folder, readManifest(folder));
    return this.#manifests.get(folder);
  }

  /** That of the package to which the file belongs. */
  manifestOf(file: string): Manifest | undefined {
    for (const folder of upwardsFrom(dirname(file))) {
      const manifest = this.manifestIn(folder);
      if (manifest !== undefined || basename(folder) === "node_modules") return manifest;
    }
    return undefined;
  }

  /** That of the installed package which the file gets under that name. */
  packageFor(name: string, file: string): Manifest | undefined {
    const folder = packageFoldersOf(file).find((it) => this.manifestIn(join(it, name)) !== undefined);
    return folder === undefined ? undefined : this.manifestIn(join(folder, name));
  }

  tsconfigOf(file: string): Tsconfig | undefined {
    return this.#tsconfigs.of(file);
  }

  /** The root of the workspace, or else the folder of the nearest package.json, or else that of the file. */
  projectOf(file: string): string {
    const isRoot = (folder: string): boolean =>
      this.manifestIn(folder)?.workspaces !== undefined ||
      workspaceMarkers.some((name) => existsSync(join(folder, name)));
    return upwardsFrom(dirname(file)).find(isRoot) ?? this.manifestOf(file)?.folder ?? dirname(file);
  }
}

function readManifest(folder: string): Manifest | undefined {
  const path = join(folder, "package.json");
  if (!existsSync(path)) return undefined;
  try {
    return { ...JSON.parse(readFileSync(path, "utf8").replace(/^\uFEFF/, "")), folder };
  } catch (cause) {
    throw new Error(`${path}: ${Object(cause).message}`, { cause });
  }
}
