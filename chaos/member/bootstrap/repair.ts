/*
 * Runs the repair of a damaged backend (core/storage/backend-repair.ts) before a member starts. Only the peer port is
 * served meanwhile, so no client can see the damaged data.
 */
import { join } from "node:path";
import {
  type Backend,
  BackendRepair,
  decodePeerMessage,
  encodePeerMessage,
  hexOf,
  type MemberRecord,
  storedHistory,
  storedMembers,
} from "../../../core/index.ts";
import { beginReplacement } from "../backend/replace-damaged.ts";
import { readSegments } from "../disk.ts";
import type { MemberFlags } from "../flags/flags.ts";
import type { Log } from "../log/log.ts";
import { nativeChecksum } from "../native-checksum.ts";
import { PeerNetwork } from "../network.ts";
import type { PeerDialler } from "../peers/dial.ts";
import type { TlsBySide } from "../ports/listeners.ts";
import { Port } from "../ports/port.ts";
import { BackendError, DamagedBackend, StartError } from "../start-error.ts";
import { lockAll, walDirectoryOf } from "./data-directory.ts";
import { readIdentity, type StoredIdentity } from "./identity.ts";

export interface RepairStart {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly dialler: PeerDialler;
  readonly tlsBySide: TlsBySide;
  readonly damage: DamagedBackend;
  readonly intact: IntactParts;
  readonly signal: AbortSignal | undefined;
}

/** Interval of the error about a repair that no member helps with. */
const reportMs = 10_000;

const restoreRemedy =
  "move the data directory aside, then restore it from an exact copy, or from a snapshot (faultline runbook restore-snapshot --print)";

/** What a repair needs of the damaged backend. A part is absent if the damage is in it. */
export interface IntactParts {
  readonly members?: readonly MemberRecord[] | undefined;
  readonly applied?: ReturnType<typeof storedHistory> | undefined;
}

export function intactParts(backend: Backend): IntactParts {
  const ifIntact = <Value>(read: (backend: Backend) => Value): Value | undefined => {
    try {
      return read(backend);
    } catch (error) {
      if (error instanceof DamagedBackend) return undefined;
      throw error;
    }
  };
  return { members: ifIntact(storedMembers), applied: ifIntact(storedHistory) };
}

/**
 * Resolves when the backend is replaced. It waits as long as other members are known, because they may return.
 *
 * @throws BackendError if no other member is known; the reason of the signal after an abort
 */
export async function repairBackend(start: RepairStart): Promise<void> {
  const { flags, log, damage } = start;
  if (flags.forceNewCluster) throw new BackendError(`${damage.finding}; force another member, or ${restoreRemedy}`);
  const memberDirectory = join(flags.dataDirectory, "member");
  const lock = await lockAll(flags, log);
  try {
    const identity = readIdentity(memberDirectory);
    if (identity === undefined || "problem" in identity) throw damage;
    log.error("the backend is damaged; asking the other members for an intact copy", { error: damage.finding });
    await fetchBackend(start, identity, memberDirectory);
    log.warn("replaced the damaged backend; its files are kept as db-N.damaged", {
      dir: join(memberDirectory, "snap"),
    });
  } finally {
    lock.release();
  }
}

async function fetchBackend(start: RepairStart, identity: StoredIdentity, memberDirectory: string): Promise<void> {
  const { flags, log, damage, signal } = start;
  const { members = [], applied } = start.intact;
  const { memberId, clusterId, restoredFrom } = identity;
  const isListed = members.some((record) => record.memberId === memberId);
  const known = isListed ? members : [...identity.members, ...identity.contacts, ...members];
  const checksum = nativeChecksum(log);
  const repair = new BackendRepair({
    memberId,
    // Not stored, so it must not exceed the number that the next start chooses.
    incarnation: identity.incarnation + 1,
    config: flags.config,
    segments: readSegments(walDirectoryOf(memberDirectory, flags.walHome)),
    members: known.map((record) => record.memberId),
    applied,
    backend: { beginInstall: () => beginReplacement(join(memberDirectory, "snap"), damage.finding) },
    checksum,
    send: (message) => network.send(message),
  });
  const { promise: ended, resolve, reject } = Promise.withResolvers<void>();
  const advance = (step: () => void): void => {
    try {
      signal?.throwIfAborted();
      step();
      if (repair.state === "repaired") resolve();
      if (repair.state !== "alone") return;
      throw new BackendError(`${damage.finding}; no other member can send an intact copy; ${restoreRemedy}`);
    } catch (error) {
      reject(error);
    }
  };
  const network = new PeerNetwork({
    ...{ memberId, clusterId, restoredFrom, log },
    peers: known.map((record) => ({ memberId: record.memberId, addresses: record.peerUrls })),
    peerUrls: flags.advertisePeerUrls,
    connect: start.dialler.connect,
    isRemoved: () => false,
    onRemoved: (by) =>
      reject(
        new BackendError(`${damage.finding}; member ${hexOf(by)} says that this member was removed from the cluster`),
      ),
    onLink: (id, isConnected) => isConnected && repair.noteMember(id),
    encode: (message, version) => encodePeerMessage(message, version, undefined, checksum),
    decode: (bytes) => decodePeerMessage(bytes, undefined, checksum),
    problemOf: () => undefined,
    onMessage: (message) => advance(() => repair.receive(message)),
    readTimeoutMs: flags.peerTimeouts.readMs,
    writeTimeoutMs: flags.peerTimeouts.writeMs,
  });
  const port = new Port({ secure: start.tlsBySide.peer, protocols: [network], http: undefined });
  for (const address of flags.listenPeer) {
    await port.listen(address).catch((error: Error) => {
      port.destroy();
      throw new StartError("listen failed", error.message);
    });
  }
  network.start();
  const ticks = setInterval(() => advance(() => repair.tick()), flags.config.tickMs);
  const reports = setInterval(() => {
    if (repair.source !== undefined) return;
    log.error("the backend is damaged, and no member has sent an intact copy", {
      error: `${damage.finding}; start a member that is intact and has applied entry ${repair.neededIndex}. If none is left, ${restoreRemedy}`,
    });
  }, reportMs);
  try {
    await ended;
  } finally {
    clearInterval(ticks);
    clearInterval(reports);
    network.stop();
    port.destroy();
    repair.abandon();
  }
}
