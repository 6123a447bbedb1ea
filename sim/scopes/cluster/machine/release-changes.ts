/*
 * The steps of an operator in an upgrade or a downgrade. Each returns the reason if it was skipped. All releases run the
 * same code; they differ in the version that the member reports and accepts.
 */
import { versionOf } from "../../../../core/index.ts";
import type { MemberHost } from "./member-host.ts";
import { downgradeTarget, isLowerRelease, storedClusterVersion, withoutPatch } from "./stored-versions.ts";

export function changeRelease(host: MemberHost, version: string): string | undefined {
  const { member } = host;
  if (member === undefined) return "it is stopped";
  if (versionOf(member.identity) === version) return "it runs that release already";
  const needsDowngrade = isLowerRelease(version, { than: versionOf(member.identity) }) && member.raft.lastIndex > 0;
  // The stop loses what the backend has not committed, so the operator looks at the backend afterwards.
  host.kill({ powerLoss: false }, `stopped to run release ${version}`);
  const stored = [storedClusterVersion(host.disk.backend), downgradeTarget(host.disk.backend)];
  const isAllowed = !needsDowngrade || stored.every((each) => each === withoutPatch(version));
  if (isAllowed) host.version = version;
  host.start();
  return isAllowed ? undefined : `its backend is not downgraded to ${version}, so it restarted with its old release`;
}

export function enableDowngrade(host: MemberHost, version: string): string | undefined {
  if (host.paused) return "it is paused";
  host.lastRequestId += 1;
  host.request(host.lastRequestId, { type: "downgrade", action: "enable", version });
  return undefined;
}
