/*
 * The commands below `etcdutl inspect`. They only read. Each loads its code when it runs.
 */

import { existsSync } from "node:fs";
import type { Command } from "commander";
import { wholeNumber } from "../../../reports/host/command.ts";
import { replaceTextFile, requireOutputFile } from "../../../reports/host/output.ts";
import { type DecodeFlags, decodeOption, loadDecoder } from "../kubernetes/option.ts";
import { bytesOf } from "../raw-text.ts";
import { SnapshotError } from "../snapshot-file.ts";
import type { KeyQuery } from "./contents.ts";
import { type Emit, type Format, printRows } from "./rows.ts";
import { withSource } from "./source.ts";

interface ListFlags extends DecodeFlags {
  readonly limit: number;
  readonly values?: boolean;
}
type KeyFlags = ListFlags & { readonly prefix?: boolean; readonly rev: number };
type LogFlags = ListFlags & { readonly startIndex: number; readonly walDir?: string };
type SpaceFlags = { readonly depth: number; readonly limit: number; readonly html?: string };

const count = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });

export function addInspectVerbs(program: Command): void {
  const inspect = program.command("inspect").description("show the contents of a data directory or snapshot file");
  const format = (): Format => program.opts<{ writeOut: Format }>().writeOut;
  const print = (limit: number, produce: (emit: Emit) => void): void => printRows({ format: format(), limit }, produce);
  const verb = (name: string, description: string, limit = 0): Command =>
    inspect
      .command(name)
      .description(description)
      .argument("<path>", "data directory or snapshot file, of Faultline or etcd")
      .option("--limit <n>", "maximum number of rows; 0: no limit", count, limit);
  const verbWithValues = (name: string, description: string): Command =>
    verb(name, description).option("--values", "print values, not only their sizes").addOption(decodeOption());

  for (const [name, list, description, revision] of [
    ["keys", "listKeys", "list the current keys", "list the keys as they were at this revision"],
    ["history", "listHistory", "list the stored revisions of keys", "start at this revision"],
  ] as const) {
    verbWithValues(name, description)
      .argument("[key]", "default: all keys")
      .option("--prefix", "all keys with this prefix")
      .option("--rev <revision>", revision, count, 0)
      .action(async (path: string, key: string | undefined, flags: KeyFlags) => {
        const contents = await import("./contents.ts");
        const query = { matches: matcherOf(key, flags), revision: flags.rev, shownValue: await shownValueOf(flags) };
        print(flags.limit, (emit) => withSource(path, (source) => contents[list](source, query, emit)));
      });
  }
  verbWithValues("log", "list the requests in the Raft log, including refused and uncommitted ones")
    .option("--start-index <index>", "start at this entry", count, 0)
    .option("--wal-dir <directory>", "the separate directory of the log, if the member has one")
    .action(async (path: string, flags: LogFlags) => {
      const { listLog } = await import("./log.ts");
      const shownValue = await shownValueOf(flags);
      print(flags.limit, (emit) => listLog(path, { ...flags, shownValue }, emit));
    });
  verb("buckets", "list the buckets of the backend, or the stored entries of one")
    .argument("[bucket]")
    .action(async (path: string, bucket: string | undefined, { limit }: ListFlags) => {
      const { listBucket, listBuckets } = await import("./contents.ts");
      withSource(path, (source) =>
        print(limit, (emit) => (bucket === undefined ? listBuckets(source, emit) : listBucket(source, bucket, emit))),
      );
    });
  verb("space", "show which prefixes use the space, and how much a compaction would free", 30)
    .argument("[prefix]", "count only keys with this prefix", "")
    .option("--depth <n>", "group by so many path segments after the prefix", wholeNumber({ min: 1, max: 100 }), 2)
    .option("--html <file>", "also write the table and its picture as a page")
    .action((path: string, prefix: string, flags: SpaceFlags) =>
      showSpace({ path, prefix, format: format(), ...flags }),
    );
}

async function showSpace(
  options: SpaceFlags & { readonly path: string; readonly prefix: string; readonly format: Format },
): Promise<void> {
  const { path, prefix, format, depth, limit, html } = options;
  // `--html backup.db` must not destroy a snapshot.
  if (html !== undefined && existsSync(html) && !/\.html?$/i.test(html)) {
    throw new SnapshotError(`--html would overwrite ${html}; give a name that ends in .html`);
  }
  if (html !== undefined) requireOutputFile("--html", html, [path]);
  const { listSpace, measureSpace, spacePage, spaceText } = await import("./space.ts");
  const space = withSource(path, (source) => measureSpace(source, { prefix: bytesOf(prefix), depth }, limit));
  if (html !== undefined) replaceTextFile(html, spacePage(path, space));
  if (format === "simple") process.stdout.write(spaceText(space));
  else printRows({ format, limit: 0 }, (emit) => listSpace(space, emit));
}

function matcherOf(typed: string | undefined, { prefix }: KeyFlags): KeyQuery["matches"] {
  if (typed === undefined) return () => true;
  const wanted = bytesOf(typed);
  return (key) => wanted.equals(prefix === true ? key.subarray(0, wanted.length) : key);
}

async function shownValueOf(flags: ListFlags): Promise<KeyQuery["shownValue"]> {
  const decoder = await loadDecoder(flags);
  if (decoder === undefined && flags.values !== true) return undefined;
  return (value) => decoder?.objectOf(value) ?? value;
}
