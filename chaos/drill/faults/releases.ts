/*
 * Rolling upgrades and downgrades between the binaries of a drill. It keeps to etcd's rules, as an operator would: a
 * member runs the cluster version or the next one, and a downgrade is enabled first.
 * Source: etcd's guides "Upgrading etcd clusters and applications" and "Downgrading etcd clusters and applications".
 */
import { setTimeout as pause } from "node:timers/promises";
import { type Versions, versionsAt } from "../../cluster/releases.ts";
import type { Cluster } from "../members/cluster.ts";
import { type FaultContext, type FaultResult, skipped } from "./fault-targets.ts";
import { terminateWithinMs } from "./shutdowns.ts";

/** The leader changes the cluster version some seconds after the last member has changed, or a downgrade is enabled. */
const allowedWithinMs = 10_000;

/** Shuts the member down and starts it with the binary of that version, or else of the same minor version. */
export async function changeRelease(name: string, version: string, context: FaultContext): Promise<FaultResult> {
  const { processes } = context;
  const releases = (await processes.setup.releases?.()) ?? [];
  const release =
    releases.find((each) => each.version === version) ??
    releases.find((each) => minorOf(each.version) === minorOf(version));
  if (release === undefined) {
    const known = releases.map((each) => each.version).join(", ");
    return skipped(`the drill has binaries of ${known}, but none of ${version}; add one with --release`, [name]);
  }
  if (processes.launcherOf(name) === release.launcher) return skipped(`it runs ${release.version} already`, [name]);
  const objection = await waitUntilAllowed(name, release.version, context);
  if (objection !== undefined) return skipped(objection, [name]);
  await processes.stop(name, terminateWithinMs);
  await processes.startMember(name, release.launcher);
  return { members: [name], detail: `shut down and started with ${release.version}` };
}

/** Returns the reason if etcd still forbids that version at the end of the wait. */
async function waitUntilAllowed(
  name: string,
  version: string,
  { cluster, processes }: FaultContext,
): Promise<string | undefined> {
  for (const untilMs = performance.now() + allowedWithinMs; ; await pause(100)) {
    if (processes.stateOf(name) !== "running") return "it is down or paused";
    const versions = await versionsAt(processes.addressOf(name).clientUrl, processes.certificates);
    const objection = versions === undefined ? "it does not tell the cluster version" : objectionTo(version, versions);
    if (objection === undefined || performance.now() > untilMs || cluster.closing.aborted) return objection;
  }
}

function objectionTo(version: string, { cluster, storage = cluster }: Versions): string | undefined {
  if (minorOf(version) > minorOf(cluster) + 1) return `etcd cannot skip a release from ${cluster} to ${version}`;
  if (minorOf(version) < minorOf(cluster)) return `the cluster version is ${cluster}; enable a downgrade first`;
  return minorOf(version) < minorOf(storage) ? `its files still have the format of ${storage}` : undefined;
}

const minorOf = (version: string): number => Number(version.split(".")[1]);

/** Asks that member once. */
export async function enableDowngrade(name: string, version: string, cluster: Cluster): Promise<FaultResult> {
  const client = cluster.clients[cluster.names.indexOf(name)];
  const result = await client?.call({ type: "downgrade", action: "enable", version }, { timeoutMs: 5_000 }).result;
  if (result?.type === "reply") return { members: [name], detail: `a downgrade to ${version} is enabled` };
  return skipped(result?.type === "status" ? `it refused: ${result.text}` : "it did not answer", [name]);
}
