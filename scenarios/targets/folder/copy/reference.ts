/*
 * What a command does to the copied files when no fault hits it. All paths are the names that reports show.
 */

/** The contents of a file, or the target of a symbolic link. */
export interface Version {
  readonly hash: string;
  readonly sizeBytes: number;
  /** Its permissions, as for chmod(2). A link has none. */
  readonly mode?: number | undefined;
  /** It begins with all that this file had before the command. */
  readonly extendsOld?: boolean;
  /** Its format has a checksum, which is right. A program may then choose other contents after an error. */
  readonly isSealed?: boolean;
  /** The number of line ends, spaces and commas. Another date leaves it equal, and a lost row does not. */
  readonly separators?: number | undefined;
  /** It lies outside the project, and the user has not named it. */
  readonly isOutside?: boolean;
  /** It lies in a folder such as /tmp, so it is no backup of a file elsewhere. */
  readonly isVolatile?: boolean;
  /** Why the rules do not apply to this file. It can still be the backup of another. */
  readonly exemption?: Exemption | undefined;
}

/**
 * "database": its program changes it in place, and repairs it. "scratch": it is no part of any result.
 * "cache" and "likelyCache" lie outside the project. Only its name suggests the second.
 */
export type Exemption = "ignored" | "database" | "scratch" | "cache" | "likelyCache";

/** The files at one moment, by their paths. */
export type Versions = ReadonlyMap<string, Version>;

/** The files that one run has touched, before and after it. */
export interface Changes {
  readonly old: Versions;
  readonly files: Versions;
}

/** An output that takes the place of a removed or emptied file. */
export interface Successor {
  readonly output: string;
  /** It has neither the contents nor the whole name of that file, so the two may be unrelated. */
  readonly isGuess: boolean;
}

/** The result of a run without faults. */
export interface Reference {
  readonly files: Versions;
  /** The hashes of the versions that one rename has published, and a later one has replaced. */
  readonly interim: ReadonlyMap<string, readonly string[]>;
  /** Those of each removed or emptied file. */
  readonly successors: ReadonlyMap<string, readonly Successor[]>;
  /** For each such file, the hashes of the temporary files through which its contents reach the successors. */
  readonly intermediates?: ReadonlyMap<string, readonly string[]>;
  /** The files that have arrived by a rename. */
  readonly published?: ReadonlySet<string>;
  /** The old files that the command has written, replaced or removed, whatever their final contents are. */
  readonly rewritten?: ReadonlySet<string>;
  /** The old files that the command changes without reading them. */
  readonly overwritten?: ReadonlySet<string>;
}

/** How a run without faults has used its files. */
export interface FileUse {
  /** The number of the last point that has changed the file, or 0. */
  lastChangeOf(path: string): number;
  /** The command has read the old file, under any name. */
  wasRead(path: string): boolean;
  /** It has read the old file only after the new one was complete, as the rotation of a log does. */
  wasReplacedUnread?(path: string): boolean;
  /** The output has all old bytes of the input in one piece. */
  contains(files: { readonly input: string; readonly output: string }): boolean;
}

/** The paths of `after` that have other contents in `before`, or none. */
export const changedPaths = (before: Versions, after: Versions): string[] =>
  [...after].flatMap(([path, { hash }]) => (before.get(path)?.hash === hash ? [] : path));

const byProducts: readonly Version["exemption"][] = ["scratch", "cache", "likelyCache"];
const stemOf = (path: string): string => path.replace(/(?<=[^/])\.[^./]*$/, "");

/**
 * Finds the outputs into which each removed file has gone. It must not take all outputs: `gzip a b` rightly removes a
 * before b.gz exists. A file that the command has neither moved nor read has gone into none.
 */
export function successorsOf(
  { old, files }: Changes,
  { lastChangeOf, wasRead, wasReplacedUnread, contains }: FileUse,
): Map<string, readonly Successor[]> {
  const changed = changedPaths(old, files).filter((path) => !byProducts.includes(files.get(path)?.exemption));
  const emptied = new Set(
    changed.filter((path) => old.has(path) && (files.get(path)?.sizeBytes === 0 || wasReplacedUnread?.(path))),
  );
  const outputs = changed.filter((path) => !emptied.has(path));
  const likelyCaches = changedPaths(old, files).filter(
    (it) => files.get(it)?.exemption === "likelyCache" && !files.get(it)?.isVolatile,
  );
  const removed = [...old.keys()].filter((path) => !files.has(path) || emptied.has(path));
  const inputs = new Set(removed.filter(wasRead));
  const byOrder = neighbouringOutputs(
    [...outputs, ...inputs].sort((a, b) => lastChangeOf(a) - lastChangeOf(b)),
    inputs,
  );
  const stems = new Map(outputs.map((path) => [path, stemOf(path)]));
  const successorsOfOne = (path: string): readonly Successor[] => {
    if (old.get(path)?.exemption !== undefined) return [];
    const moved = [...outputs, ...likelyCaches].find((output) => files.get(output)?.hash === old.get(path)?.hash);
    if (moved !== undefined) return [{ output: moved, isGuess: false }];
    if (!inputs.has(path)) return [];
    const stem = stemOf(path);
    const namesake =
      outputs.find((output) => stems.get(output) === path || output === stem) ??
      outputs.find((output) => stems.get(output) === stem);
    const found = namesake === undefined ? (byOrder.get(path) ?? []) : [namesake];
    const hasName = (output: string): boolean =>
      (output.startsWith(`${path}.`) && !files.get(output)?.extendsOld) || (output === stem && !old.has(output));
    // A formatter empties a blank file, and that has not gone into the other files which it edits.
    return found
      .filter((it) => !emptied.has(path) || !old.has(it) || it.startsWith(path) || files.get(it)?.extendsOld)
      .map((output) => ({ output, isGuess: !hasName(output) && !contains({ input: path, output }) }))
      .filter(({ output, isGuess }) => !isGuess || files.get(output)?.isOutside === old.get(path)?.isOutside);
  };
  return new Map(removed.map((path) => [path, successorsOfOne(path)]));
}

/** Gives each input the row of outputs before its removal. If there is none, the input gets the first row. */
function neighbouringOutputs(inOrder: readonly string[], inputs: ReadonlySet<string>): Map<string, readonly string[]> {
  const rows = new Map<string, readonly string[]>();
  let row: string[] = [];
  let isRowOver = false;
  for (const path of inOrder) {
    if (inputs.has(path)) rows.set(path, row);
    else if (isRowOver) row = [path];
    else row.push(path);
    isRowOver = inputs.has(path) && row.length > 0;
  }
  return rows;
}
