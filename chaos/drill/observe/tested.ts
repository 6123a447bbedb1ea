/*
 * Finds out what a drill tests. A binary tells its own version; other servers tell it in their status.
 */
import { fromBinary } from "@bufbuild/protobuf";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { StatusResponseSchema } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Tested } from "../../../scenarios/history/tested.ts";
import type { PlannedMember } from "../../../scenarios/plan/plan.ts";
import type { EtcdClient } from "../../client/client.ts";
import { settingsOf } from "../../cluster/settings.ts";
import { testedProgram } from "../../cluster/tested.ts";
import { type Target, targetName } from "../target.ts";

const statusTimeoutMs = 2_000;

/** @param clients one for each member that runs; none if the cluster did not start */
export async function testedTarget(
  target: Target,
  members: readonly PlannedMember[],
  clients: readonly EtcdClient[] = [],
): Promise<Tested> {
  if (target.kind === "faultline" || target.kind === "etcd") {
    const settings = await Promise.all(members.map((member) => settingsOf(target, member)));
    return testedProgram(target, [...new Set(settings.flatMap(({ flags }) => flags))]);
  }
  const versions = new Set((await Promise.all(clients.map(versionAt))).flat());
  const version = [...versions].sort().join(", ");
  return { program: targetName(target), ...(version === "" ? {} : { version }), flags: [] };
}

/** Empty if the server has no status, or no version in it. */
async function versionAt(client: EtcdClient): Promise<readonly string[]> {
  const { path } = unaryCalls.status;
  const result = await client.callBytes(path, new Uint8Array(), { timeoutMs: statusTimeoutMs }).result;
  if (result.type !== "bytes") return [];
  const version = client.decoded(path, () => fromBinary(StatusResponseSchema, result.bytes).version);
  return typeof version === "string" && version !== "" ? [version] : [];
}
