/*
 * Recognizes a data directory that a tool began to write and did not complete. A member that took it for a new one would
 * serve an empty store in place of the operator's data.
 */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { hasIdentity } from "./identity.ts";

/** The directory in which each tool writes a member. It stays in the data directory until that member is complete. */
export const stagingNames = { restore: "restoring", convert: "converting", backup: "copying" } as const;

/** @returns why a member must not start on the directory, with the remedy. For conversions, see `conversionOffer` */
export function unfinishedProblem(dataDirectory: string): string | undefined {
  if (hasIdentity(join(dataDirectory, "member"))) return undefined;
  if (existsSync(join(dataDirectory, stagingNames.restore))) {
    return `the restore of ${dataDirectory} was interrupted or is still running; run the same "faultline etcdutl snapshot restore" again`;
  }
  if (existsSync(join(dataDirectory, stagingNames.backup)))
    return `the backup in ${dataDirectory} was interrupted or is still running; use another backup, or make this one again`;
  // A first start creates only db-1. Earlier releases restored in place, into db-2.
  const backends = join(dataDirectory, "member", "snap");
  const later = existsSync(backends) ? readdirSync(backends).find((name) => /^db-(?!1\b)\d/.test(name)) : undefined;
  if (later === undefined) return undefined;
  return `${join(backends, later)} exists but identity.json is missing, as after an interrupted restore; move ${dataDirectory} aside, then restore it again`;
}
