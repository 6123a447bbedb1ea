/*
 * Begins the repair of a simulated member's backend, with what a real process would know.
 */
import { BackendRepair, type MemberRecord, type PeerMessage, storedMembers } from "../../../core/index.ts";
import { DamagedRecord } from "../../backend/damaged-records.ts";
import type { HostDisk } from "./host-disk.ts";
import type { HostOptions } from "./host-world.ts";

export function beginRepair(
  disk: HostDisk,
  { memberId, config, members }: Pick<HostOptions<unknown>, "memberId" | "config" | "members">,
  send: (message: PeerMessage) => void,
): BackendRepair {
  const { backend, incarnation } = disk;
  const stored = intactMembers(disk);
  const known = stored.some((record) => record.memberId === memberId) ? stored : [...members, ...stored];
  const ids = known.map((record) => record.memberId);
  return new BackendRepair({ memberId, incarnation, config, segments: disk.open(), members: ids, backend, send });
}

function intactMembers({ backend }: HostDisk): readonly MemberRecord[] {
  try {
    return backend.readByMember(() => storedMembers(backend));
  } catch (error) {
    if (error instanceof DamagedRecord) return [];
    throw error;
  }
}
