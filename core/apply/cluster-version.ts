/*
 * The cluster version: the release that all members support. The leader decides it as the lowest release of the
 * members. It decreases only through a downgrade that an operator has requested. This file also stores the release that
 * each member reported. Stored in bucket `cluster`: clusterVersion, downgrade (etcd's names and formats), and
 * memberVersion/ID (our own).
 *
 * undecided ──all members known──▶ lowest ──all members upgraded──▶ higher
 *                                      └──downgrade enabled, all at target or one above──▶ target ──all at target──▶ done
 */

import { assert } from "../assert.ts";
import { utf8Decode, utf8Encode } from "../bytes/bytes.ts";
import { reached } from "../coverage/reached.ts";
import type { RefusalName } from "../errors.ts";
import { hexOf, type MemberId } from "../ids.ts";
import type { Backend } from "../ports.ts";
import type { DowngradeInfo } from "../request.ts";

/** Major and minor version. Patch versions do not matter for compatibility. */
export interface Release {
  readonly major: number;
  readonly minor: number;
}

/** Parses `3.5`, `3.5.1` or `v3.5`; undefined for anything else. */
export function releaseOf(text: string): Release | undefined {
  const match = /^v?(\d{1,4})\.(\d{1,4})(?:\.\d{1,9})?$/.exec(text);
  return match === null ? undefined : { major: Number(match[1]), minor: Number(match[2]) };
}

export const releaseText = ({ major, minor }: Release): string => `${major}.${minor}.0`;

export const compareReleases = (a: Release, b: Release): number => a.major - b.major || a.minor - b.minor;

const isOneBelow = (a: Release, b: Release): boolean => a.major === b.major && a.minor === b.minor - 1;

const versionKey = utf8Encode("clusterVersion");
const downgradeKey = utf8Encode("downgrade");
const memberKeyOf = (memberId: MemberId): Uint8Array => utf8Encode(`memberVersion/${hexOf(memberId)}`);
const noDowngrade: DowngradeInfo = { enabled: false, targetVersion: "" };

export class ClusterVersion {
  readonly #backend: Backend;
  #version: Release | undefined;
  #downgrade: DowngradeInfo = noDowngrade;
  /** Caches the release that each member has reported. */
  readonly #reports = new Map<MemberId, Release | undefined>();

  /** Empty until {@link reload}. */
  constructor(backend: Backend) {
    this.#backend = backend;
  }

  reload(): void {
    this.#reports.clear();
    this.#version = this.#read(versionKey);
    const bytes = this.#backend.get("cluster", downgradeKey);
    this.#downgrade = bytes === undefined ? noDowngrade : downgradeOf(utf8Decode(bytes));
  }

  /** undefined until the leader has decided. */
  get version(): Release | undefined {
    return this.#version;
  }

  get downgrade(): DowngradeInfo {
    return this.#downgrade;
  }

  /** The release that the member reported; undefined before its first report. */
  memberVersion(memberId: MemberId): Release | undefined {
    if (!this.#reports.has(memberId)) this.#reports.set(memberId, this.#read(memberKeyOf(memberId)));
    return this.#reports.get(memberId);
  }

  // ---- while an entry is applied -------------------------------------------------------------------------------

  setMemberVersion(memberId: MemberId, version: string): void {
    this.#backend.put("cluster", memberKeyOf(memberId), utf8Encode(version));
    this.#reports.delete(memberId);
  }

  setVersion(version: string): void {
    const release = releaseOf(version);
    assert(release !== undefined, "a decided cluster version is a release");
    reached("version/raised", this.#version !== undefined && compareReleases(release, this.#version) > 0);
    reached("version/lowered", this.#version !== undefined && compareReleases(release, this.#version) < 0);
    this.#version = release;
    this.#backend.put("cluster", versionKey, utf8Encode(version));
  }

  /** Checked again here, because two operators may have requested a downgrade at the same time. */
  setDowngrade(info: DowngradeInfo): RefusalName | undefined {
    const refusal = info.enabled ? this.refusalOfDowngrade(info.targetVersion) : undefined;
    if (refusal !== undefined) return refusal;
    this.#downgrade = info;
    const stored = { "target-version": info.targetVersion, enabled: info.enabled };
    this.#backend.put("cluster", downgradeKey, utf8Encode(JSON.stringify(stored)));
    return undefined;
  }

  // ---- decisions --------------------------------------------------------------------------------------------------

  /** Returns why the cluster cannot be downgraded to that version; undefined when it can. */
  refusalOfDowngrade(version: string): RefusalName | undefined {
    const target = releaseOf(version);
    if (target === undefined) return "wrongDowngradeVersion";
    if (this.#version === undefined) return "clusterVersionUnavailable";
    if (this.#downgrade.enabled) return "downgradeInProcess";
    return isOneBelow(target, this.#version) ? undefined : "invalidDowngradeTarget";
  }

  /**
   * Returns the new version for a cluster of these members; undefined when it need not change or a member has not
   * reported its release.
   */
  decide(members: readonly MemberId[]): Release | undefined {
    const versions: Release[] = [];
    for (const memberId of members) {
      const version = this.memberVersion(memberId);
      if (version === undefined) return undefined;
      versions.push(version);
    }
    versions.sort(compareReleases);
    const [lowest] = versions;
    const highest = versions.at(-1);
    if (lowest === undefined || highest === undefined) return undefined;
    reached("version/mixed-releases", compareReleases(lowest, highest) < 0);
    const current = this.#version;
    const target = this.#downgrade.enabled ? releaseOf(this.#downgrade.targetVersion) : undefined;
    if (target !== undefined && current !== undefined) {
      const mayGoDown = isOneBelow(target, current) && compareReleases(highest, current) <= 0;
      return mayGoDown ? target : undefined;
    }
    return current === undefined || compareReleases(lowest, current) > 0 ? lowest : undefined;
  }

  /** True when an active downgrade is complete: all these members run its target. */
  isDowngradeOver(members: readonly MemberId[]): boolean {
    const target = this.#downgrade.enabled ? releaseOf(this.#downgrade.targetVersion) : undefined;
    if (target === undefined) return false;
    return members.every((memberId) => {
      const version = this.memberVersion(memberId);
      return version !== undefined && compareReleases(version, target) === 0;
    });
  }

  #read(key: Uint8Array): Release | undefined {
    const bytes = this.#backend.get("cluster", key);
    return bytes === undefined ? undefined : releaseOf(utf8Decode(bytes));
  }
}

/** An unreadable value counts as no downgrade, because the file may come from another program. */
function downgradeOf(text: string): DowngradeInfo {
  const match = /^\{"target-version":"([^"]*)","enabled":(true|false)\}$/.exec(text);
  return match === null ? noDowngrade : { targetVersion: match[1] ?? "", enabled: match[2] === "true" };
}
