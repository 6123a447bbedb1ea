/*
 * Finds the files of this computer that a compose file mounts, and reads them for the hash of the folder.
 */

import { constants, existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import { defaultOut, isBelow, isReadable, mayAccess } from "../../../../reports/host/paths.ts";
import { savedComposeName } from "../../../../reports/load/folder-target.ts";
import { planFormat } from "../../../../scenarios/plan/plan.ts";
import { cacheFolder, hashOf } from "../../../go/compile/cache.ts";
import type { ComposeProject } from "./keys.ts";

/** The name that Compose gives a project in this folder. */
export const projectNameOf = (folder: string): string =>
  basename(folder)
    .toLowerCase()
    .replace(/[^\w-]/g, "")
    .replace(/^[_-]+/, "");

const foldersOf = (path: string): string[] => (path === dirname(path) ? [] : [path, ...foldersOf(dirname(path))]);

/**
 * Returns the function that gives a path of a saved file its present place. Compose saves absolute paths by default,
 * but not the folder to which they were relative. A copy of the folder must never test the files of the original.
 *
 * @param saveLine the remedy if that place is in doubt
 */
export function savedPathsOf(project: ComposeProject, folder: string, saveLine: string): (source: string) => string {
  const absolute = [
    ...Object.values(project.services ?? {}).flatMap(({ volumes = [] }) => volumes.map(({ source }) => source)),
    ...[project.secrets, project.configs].flatMap((all) => Object.values(all ?? {}).map(({ file }) => file)),
  ].flatMap((source) => (source !== undefined && isAbsolute(source) ? source : []));
  const hasStayed = absolute.some((source) => isBelow(source, folder));
  const moved = (source: string, from: string): string => resolve(folder, relative(from, source));
  const fitting = (source: string): string[] =>
    foldersOf(dirname(source)).filter((from) => existsSync(moved(source, from)));
  const namesakes = absolute
    .flatMap(foldersOf)
    .filter((from) => projectNameOf(from) === project.name && !isBelow(folder, from));
  const fits = absolute.flatMap(fitting);
  // A project that names itself may have the name of any folder, so a name alone proves nothing.
  const origin =
    namesakes.find((from) => fits.includes(from)) ??
    absolute
      .filter((it) => !existsSync(it))
      .flatMap(fitting)
      .at(-1);
  return (source) => {
    if (!isAbsolute(source)) return resolve(folder, source.replace(/^~(?=\/|$)/, homedir));
    if (hasStayed) return source;
    if (origin !== undefined && (isBelow(source, origin) || existsSync(moved(source, origin))))
      return moved(source, origin);
    if (existsSync(source) && /^\/(?:etc|usr|lib)\//.test(source)) return source;
    throw new UsageError(
      `the absolute path ${source} may belong to an earlier place of the folder; write it relative to the folder, as this does: ${saveLine}`,
    );
  };
}

/** Each command reads these files, so a mount of a whole project or of a data set must not delay it. */
const [entriesMax, bytesMax, textBytesMax] = [20_000, 200_000_000, 65_536];
const unhashed = /\/(?:\.git|node_modules|__pycache__|\.?venv|\.cache|[^/]*\.log|nohup\.out|corpus(?:-[^/]*)?\.json)$/;
const resultFile = /^(?:(?:verdict|cause|(?:original|found)-\w+|shard-\d+-of-\d+)\.json|junit\.xml)$/;

const isPlan = (file: string): boolean =>
  basename(file) === "plan.json" && isReadable(file) && readFileSync(file).includes(planFormat);

/** What lies at and below a path. */
export interface MountedFiles {
  /** It depends on no absolute path, time or owner. */
  readonly hash: string;
  /** The contents of the small files. */
  readonly contents: readonly Buffer[];
}

/** Leaves out the folder's images, and Faultline's own results. The nearest files come first. */
export function readMounted(root: string, folder: string): MountedFiles {
  const own = [join(folder, "images"), join(folder, savedComposeName), cacheFolder()];
  const isHashed = (path: string): boolean =>
    !own.includes(path) && !unhashed.test(path) && !path.endsWith(`/${defaultOut}`);
  const [paths, parts, contents]: [string[], unknown[], Buffer[]] = [[root], [], []];
  let leftBytes = bytesMax;
  for (const path of paths) {
    const [status, name] = [lstatSync(path, { throwIfNoEntry: false }), relative(root, path)];
    if (status?.isSymbolicLink()) parts.push([name, readlinkSync(path)]);
    else if (!mayAccess(path, constants.R_OK | (status?.isDirectory() ? constants.X_OK : 0))) continue;
    else if (status?.isDirectory()) {
      const names = readdirSync(path)
        .sort()
        .slice(0, entriesMax - paths.length);
      if (path === root || !names.some((it) => resultFile.test(it) || isPlan(join(path, it))))
        paths.push(...names.map((it) => join(path, it)).filter(isHashed));
    } else if (status?.isFile()) {
      const content = status.size <= leftBytes ? readFileSync(path) : Buffer.alloc(0);
      leftBytes -= content.length;
      parts.push([name, status.size, status.mode & 0o100, hashOf(content)]);
      if (content.length <= textBytesMax) contents.push(content);
    }
  }
  return { hash: hashOf(JSON.stringify(parts)), contents };
}
