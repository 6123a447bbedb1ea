/*
 * etcd's rules for a change of release: a member runs the cluster version or the next one, and a downgrade is enabled
 * first.
 * Source: etcd's guides "Upgrading etcd clusters and applications" and "Downgrading etcd clusters and applications".
 */
import { isRecord } from "../../shape.ts";

/** The leader changes the cluster version some seconds after the last member has changed, or a downgrade is enabled. */
export const allowedWithinMs = 10_000;

export interface Versions {
  readonly cluster: string;
  /** The format of the member's files. Absent before etcd 3.6. */
  readonly storage?: string | undefined;
}

/** Reads the answer to `/version`. Undefined if the member knows no cluster version yet. */
export function versionsIn(answer: unknown): Versions | undefined {
  const versionIn = (field: string): string | undefined =>
    /^\d+\.\d+.*/.exec(isRecord(answer) ? String(answer[field]) : "")?.[0];
  const cluster = versionIn("etcdcluster");
  return cluster === undefined ? undefined : { cluster, storage: versionIn("storage") };
}

/** Why a member with these versions must not start with that release now. */
export function objectionToRelease(version: string, { cluster, storage = cluster }: Versions): string | undefined {
  if (minorOf(version) > minorOf(cluster) + 1) return `etcd cannot skip a release from ${cluster} to ${version}`;
  if (minorOf(version) < minorOf(cluster)) return `the cluster version is ${cluster}; enable a downgrade first`;
  return minorOf(version) < minorOf(storage) ? `its files still have the format of ${storage}` : undefined;
}

export const minorOf = (version: string): number => Number(version.split(".")[1]);
