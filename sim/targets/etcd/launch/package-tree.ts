/*
 * Arranges installed packages and their dependencies for a guest, in the same way for each package manager. Packages
 * share a dependency where they can, because some keep a registry in it, as those of selfsigned do.
 */

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

interface Manifest {
  readonly dependencies?: object;
  readonly optionalDependencies?: object;
}

/**
 * Returns the real folder of each package, by its path in the guest. Packages that are not installed are left out, as the
 * libraries for other systems are.
 *
 * @param folders the real folder from which the packages are required, and that folder in the guest
 */
export function packageTree(
  names: readonly string[],
  folders: { readonly from: string; readonly to: string },
): ReadonlyMap<string, string> {
  const tree = new Map<string, string>();
  const users = [{ names, ...folders }];
  // The loop also visits the packages that it adds.
  for (const user of users) {
    for (const name of user.names) {
      const installed = searchedPaths(name, user.from).find((path) => existsSync(join(path, "package.json")));
      if (installed === undefined) continue;
      const from = realpathSync(installed);
      const [visible] = searchedPaths(name, user.to).flatMap((path) => tree.get(path) ?? []);
      if (visible === from) continue;
      const to = join(visible === undefined ? folders.to : user.to, "node_modules", name);
      tree.set(to, from);
      users.push({ names: dependenciesOf(from), from, to });
    }
  }
  return tree;
}

function searchedPaths(name: string, user: string): readonly string[] {
  const { resolve } = createRequire(join(user, "index.js"));
  return resolve.paths(name)?.map((folder) => join(folder, name)) ?? [];
}

function dependenciesOf(folder: string): readonly string[] {
  const manifest: Manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });
}
