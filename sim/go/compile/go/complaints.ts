/*
 * Divides the output of `go build` by packages, and finds the packages that may be the cause of each part.
 */
import { basename, join } from "node:path";
import { textOf } from "./go-mod.ts";
import type { Listed } from "./listed-packages.ts";

/** The errors of one package. */
export interface Complaint {
  readonly text: string;
  /** Undefined if the text names no package outside Go's library, as a linker's may. */
  readonly failed: Listed | undefined;
  /** The failed package, and then those of its imports that lack a name. */
  readonly blamed: readonly Listed[];
}

/** The compiler's errors follow a line `# PATH`. An error of the loader follows a chain that begins with `package`. */
export function complaintsIn(output: string, packages: readonly Listed[]): readonly Complaint[] {
  const byPath = new Map(packages.filter(({ Standard }) => !Standard).map((each) => [each.ImportPath, each]));
  return output.split(/\n(?= *(?:#|package) )/).map((text) => {
    const paths = [...text.matchAll(/^\s*(?:# (.+)|(?:package|imports) ([^\s:]+))/gm)];
    const failed = paths.flatMap(([, heading, link]) => byPath.get(heading ?? link ?? "") ?? []).at(-1);
    if (failed === undefined) return { text, failed, blamed: [] };
    const imports = (failed.Imports ?? []).flatMap((path) => byPath.get(path) ?? []);
    return { text, failed, blamed: [failed, ...imports.filter((each) => lacksName(each, text, failed))] };
  });
}

/** Only the file with the error tells which package a name stands for: gRPC has its own `syscall`, for example. */
function lacksName({ ImportPath: path, Name: name }: Listed, text: string, { Dir: folder = "" }: Listed): boolean {
  return [...text.matchAll(/(\S+\.go):[\d:]+ undefined: (\w+)\./g)].some(([, file = "", used]) =>
    [...textOf(join(folder, basename(file))).matchAll(/^(?:import)?[\s(]*(\w+ )?"(\S+)"/gm)].some(
      ([, alias, imported]) => imported === path && (alias?.trim() ?? name) === used,
    ),
  );
}

/** The packages outside Go's library in which the compiler has found an error, or lacks a name. */
export const blamedIn = (output: string, packages: readonly Listed[]): readonly Listed[] => [
  ...new Set(complaintsIn(output, packages).flatMap(({ blamed }) => blamed)),
];
