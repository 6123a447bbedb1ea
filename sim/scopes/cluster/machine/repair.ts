/*
 * Begins the repair of a simulated member's backend, with what a real process would know.
 */
import { type Backend, BackendRepair, type PeerMessage, storedHistory, storedMembers } from "../../../../core/index.ts";
import { DamagedRecord } from "../../backend/damaged-records.ts";
import type { HostDisk } from "./host-disk.ts";
import type { HostOptions } from "./host-world.ts";

export function beginRepair(
  disk: HostDisk,
  { memberId, config, members }: Pick<HostOptions<unknown>, "memberId" | "config" | "members">,
  send: (message: PeerMessage) => void,
): BackendRepair {
  const { backend, incarnation } = disk;
  const stored = ifIntact(disk, storedMembers) ?? [];
  const applied = ifIntact(disk, storedHistory);
  const known = stored.some((record) => record.memberId === memberId) ? stored : [...members, ...stored];
  const ids = known.map((record) => record.memberId);
  return new BackendRepair({
    memberId,
    incarnation,
    config,
    segments: disk.open(),
    members: ids,
    applied,
    backend,
    send,
  });
}

function ifIntact<Value>({ backend }: HostDisk, read: (backend: Backend) => Value): Value | undefined {
  try {
    return backend.readByMember(() => read(backend));
  } catch (error) {
    if (error instanceof DamagedRecord) return undefined;
    throw error;
  }
}
