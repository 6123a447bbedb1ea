/*
 * Reads versions from bucket `cluster` of a backend, as an operator's tool does. All results have the form 3.6.0.
 */
import { type BackendReader, hexOf, type MemberId, utf8Decode, utf8Encode } from "../../../../core/index.ts";

function storedText(backend: BackendReader, key: string): string | undefined {
  const bytes = backend.get("cluster", utf8Encode(key));
  return bytes === undefined ? undefined : utf8Decode(bytes);
}

export const withoutPatch = (version: string): string => version.replace(/\d+$/, "0");

/** Patch versions do not count. */
export function isLowerRelease(version: string, { than }: { readonly than: string }): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [otherMajor = 0, otherMinor = 0] = than.split(".").map(Number);
  return (major - otherMajor || minor - otherMinor) < 0;
}

/** Undefined until a leader has decided it. */
export const storedClusterVersion = (backend: BackendReader): string | undefined =>
  storedText(backend, "clusterVersion");

/** The release that a member has reported; undefined before its first report. */
export function reportedVersion(backend: BackendReader, memberId: MemberId): string | undefined {
  const version = storedText(backend, `memberVersion/${hexOf(memberId)}`);
  return version === undefined ? undefined : withoutPatch(version);
}

/** Undefined unless a downgrade is enabled. */
export const downgradeTarget = (backend: BackendReader): string | undefined =>
  /"target-version":"([^"]+)","enabled":true/.exec(storedText(backend, "downgrade") ?? "")?.[1];
