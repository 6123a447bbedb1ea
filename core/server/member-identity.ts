/*
 * Name, ids and addresses of a member, as clients and other members see them.
 */
import type { ClusterId, MemberId } from "../ids.ts";

export interface MemberIdentity {
  readonly name: string;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** Published through the log, so that clients can find this member. */
  readonly clientUrls: readonly string[];
  /** The release this member runs, as semver; absent: {@link defaultVersion}. */
  readonly version?: string;
}

/** The release of etcd whose behaviour this project implements. */
const defaultVersion = "3.7.1";
export const versionOf = (identity: MemberIdentity): string => identity.version ?? defaultVersion;
