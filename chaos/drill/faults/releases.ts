/*
 * Rolling upgrades and downgrades between the binaries of a drill. It keeps to etcd's rules, as an operator would.
 */

import { setTimeout as pause } from "node:timers/promises";
import { type FaultResult, skipped, terminateWithinMs } from "../../../scenarios/drive/fault-effect.ts";
import {
  allowedWithinMs,
  minorOf,
  objectionToRelease,
  versionsIn,
} from "../../../scenarios/server/etcd/release-rules.ts";
import { Transport } from "../../client/transport.ts";
import type { Cluster } from "../members/cluster.ts";
import type { FaultContext } from "./fault-context.ts";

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
  const { caFile: cacert, certFile: cert, keyFile: key } = processes.certificates ?? {};
  const transport = new Transport({ cacert, cert, key, insecureTransport: true, insecureSkipTlsVerify: false });
  for (const untilMs = performance.now() + allowedWithinMs; ; await pause(100)) {
    if (processes.stateOf(name) !== "running") return "it is down or paused";
    const answer = transport.get(processes.addressOf(name).clientUrl, "/version", 1_000).then(JSON.parse);
    const versions = await answer.then(versionsIn, () => undefined);
    const objection =
      versions === undefined ? "it does not tell the cluster version" : objectionToRelease(version, versions);
    if (objection === undefined || performance.now() > untilMs || cluster.closing.aborted) return objection;
  }
}

/** Asks that member once. */
export async function enableDowngrade(name: string, version: string, cluster: Cluster): Promise<FaultResult> {
  const client = cluster.clients[cluster.names.indexOf(name)];
  const result = await client?.call({ type: "downgrade", action: "enable", version }, { timeoutMs: 5_000 }).result;
  if (result?.type === "reply") return { members: [name], detail: `a downgrade to ${version} is enabled` };
  return skipped(result?.type === "status" ? `it refused: ${result.text}` : "it did not answer", [name]);
}
