/*
 * The packages of a program, as `go list` describes them.
 */

export interface ListedModule {
  readonly Path: string;
  readonly Version?: string;
  readonly Dir?: string;
  readonly Main?: boolean;
  readonly GoVersion?: string;
  readonly Replace?: ListedModule;
}

type Files = readonly string[];

export interface Listed {
  readonly ImportPath: string;
  readonly Name?: string;
  readonly Dir?: string;
  readonly Standard?: boolean;
  readonly Module?: ListedModule;
  readonly Imports?: readonly string[];
  readonly GoFiles?: Files;
  readonly CgoFiles?: Files;
  readonly SFiles?: Files;
  readonly TestGoFiles?: Files;
  readonly XTestGoFiles?: Files;
  readonly IgnoredGoFiles?: Files;
}

export const listFlags = [
  "-e",
  "-json=ImportPath,Name,Dir,Standard,Module,Imports,GoFiles,CgoFiles,SFiles,TestGoFiles,XTestGoFiles,IgnoredGoFiles",
];

/** Go prints one object after the other. */
export const packagesInOutput = (objects: string): readonly Listed[] =>
  JSON.parse(`[${objects.replace(/^\}\n\{/gm, "},{")}]`);

/** The shortest way from the last package to the given one, with both. Empty if there is none. */
export function importChainTo(path: string, packages: readonly Listed[]): readonly string[] {
  const importsOf = new Map(packages.map(({ ImportPath, Imports = [] }) => [ImportPath, Imports]));
  const chains = new Map(packages.slice(-1).map(({ ImportPath }) => [ImportPath, [ImportPath]]));
  for (const [importer, chain] of chains) {
    for (const imported of importsOf.get(importer) ?? [])
      if (!chains.has(imported)) chains.set(imported, [...chain, imported]);
  }
  return chains.get(path) ?? [];
}
