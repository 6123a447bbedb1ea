/*
 * The real files of a copy at one moment. The main thread reads them once and shares them in memory. So all runs get the
 * same files while the user goes on working, and no cache keeps their contents.
 */

import { createHash, randomUUID } from "node:crypto";
import { readFileSync, readlinkSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import { isBelow } from "../../../../../reports/paths.ts";
import type { CopySettings } from "../../../../../scenarios/folder/copy/copy.ts";
import { homePath } from "../../../native/kernel/system-files.ts";
import { type Selected, selectFiles } from "./selection.ts";

/** A file has `bytes`, a symbolic link has `target`, and a directory has neither. */
export interface CopiedNode {
  /** In the guest. */
  readonly path: string;
  readonly permissions: number;
  readonly modifiedNs: bigint;
  /** Equal for the hard links of one file. */
  readonly identity: string;
  readonly isIgnored: boolean;
  readonly bytes?: Uint8Array;
  readonly target?: string;
  readonly hash: string;
}

/** All paths but `settings`, `realRoot` and the values of `shown` are those of the guest. */
export interface Snapshot {
  readonly settings: CopySettings;
  readonly realRoot: string;
  readonly root: string;
  /** The working directory of the commands. */
  readonly directory: string;
  /** Each directory precedes its entries. */
  readonly nodes: readonly CopiedNode[];
  /** The read-only files, each with its real path. */
  readonly shown: ReadonlyMap<string, string>;
  /** Of the names and the contents. */
  readonly hash: string;
  /** No two snapshots share it, because the programs may have changed between them. */
  readonly id: string;
}

/** The hash of a `Version`. */
export const hashOfBytes = (bytes: string | Uint8Array): string => createHash("sha256").update(bytes).digest("base64");

const keyOf = (settings: CopySettings): string => `faultline copy ${JSON.stringify(settings)}`;

/** Returns the last snapshot that this thread or its parent has taken. */
export const snapshotOf = (settings: CopySettings): Snapshot =>
  (getEnvironmentData(keyOf(settings)) as Snapshot | undefined) ?? takeSnapshot(settings);

/** Reads the files. The threads that start later get them too. @throws BuildError */
export function takeSnapshot(settings: CopySettings): Snapshot {
  const { root: realRoot, copied, readOnly } = selectFiles(settings);
  const root = join(homePath, basename(realRoot));
  const inGuest = (path: string): string => join(root, relative(realRoot, path));
  const nodes = inSharedMemory(copied.map((entry) => ({ ...read(entry, realRoot), path: inGuest(entry.path) })));
  const shown = new Map(readOnly.map((path) => [inGuest(path), path]));
  const hash = hashOfBytes(JSON.stringify(nodes.map((it) => [it.path, it.hash, it.isIgnored])));
  const snapshot = {
    settings,
    realRoot,
    root,
    directory: inGuest(settings.from),
    nodes,
    shown,
    hash,
    id: randomUUID(),
  };
  setEnvironmentData(keyOf(settings), snapshot);
  return snapshot;
}

function read({ path, stats, isIgnored }: Selected, root: string): Omit<CopiedNode, "path"> {
  const common = {
    permissions: Number(stats.mode) & 0o7777,
    modifiedNs: stats.mtimeNs,
    identity: `${stats.dev} ${stats.ino}`,
    isIgnored,
  };
  if (stats.isDirectory()) return { ...common, hash: "" };
  if (stats.isFile()) {
    const bytes = readFileSync(path);
    return { ...common, bytes, hash: hashOfBytes(bytes) };
  }
  const written = readlinkSync(path);
  const absolute = resolve(dirname(path), written);
  const target = isAbsolute(written) || isBelow(absolute, root) ? written : absolute;
  return { ...common, target, hash: hashOfBytes(target) };
}

function inSharedMemory(nodes: readonly CopiedNode[]): CopiedNode[] {
  let rest = new Uint8Array(new SharedArrayBuffer(nodes.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0)));
  return nodes.map((node) => {
    if (node.bytes === undefined) return node;
    const bytes = rest.subarray(0, node.bytes.length);
    bytes.set(node.bytes);
    rest = rest.subarray(bytes.length);
    return { ...node, bytes };
  });
}
