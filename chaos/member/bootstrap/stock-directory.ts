/*
 * Recognizes the data directory of a stock etcd, and names the command that converts it. The directory may be the only
 * copy of a cluster's data, so a member changes nothing in it.
 */

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { MemberFlags } from "../flags/flags.ts";
import { hasIdentity } from "./identity.ts";
import { stagingNames } from "./unfinished-directory.ts";

/** The name of etcd's `member` directory after a conversion. */
export const originalName = "member.etcd";

export const stockBackendOf = (memberDirectory: string): string => join(memberDirectory, "snap", "db");

/** The segments of both programs have the same names. etcd's begin with a length of 8 bytes and a record of type 4. */
function hasStockLog(directory: string): boolean {
  if (!existsSync(directory) || !statSync(directory).isDirectory()) return false;
  const segment = readdirSync(directory, { withFileTypes: true }).find(
    (file) => file.isFile() && file.name.endsWith(".wal"),
  );
  if (segment === undefined) return false;
  return /^0.0{12}..0804$/.test(readFileSync(join(directory, segment.name)).toString("hex", 0, 10));
}

const shellWord = (path: string): string => path.replace(/[^\p{L}\w./-]/gu, "\\$&");

/** @returns why a member cannot use the directory yet, with the command; undefined if the directory is not etcd's */
export function conversionOffer(flags: Pick<MemberFlags, "dataDirectory" | "walHome">): string | undefined {
  const { dataDirectory, walHome } = flags;
  const memberDirectory = join(dataDirectory, "member");
  if (hasIdentity(memberDirectory)) return undefined;
  const walFlag = walHome === undefined ? "" : ` --wal-dir ${shellWord(walHome)}`;
  const command = `faultline etcdutl convert --data-dir ${shellWord(dataDirectory)}${walFlag}`;
  if (existsSync(join(dataDirectory, stagingNames.convert))) {
    return `the conversion of ${dataDirectory} was interrupted; complete it with: ${command}`;
  }
  if (!existsSync(stockBackendOf(memberDirectory)) && !hasStockLog(join(memberDirectory, "wal"))) return undefined;
  return `${dataDirectory} is the data directory of a stock etcd. A conversion keeps etcd's files. Stop all members of its cluster, then run on each: ${command}`;
}
