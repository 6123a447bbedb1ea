/*
 * Runs the repair of a damaged backend (core/storage/backend-repair.ts) before a member starts. Only the peer port is
 * served meanwhile, so no client can see the damaged data.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { BackendRepair, decodePeerMessage, encodePeerMessage, hexOf, type MemberId } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { intactParts } from "../backend/intact-parts.ts";
import { beginReplacement, newestContent } from "../backend/replace-damaged.ts";
import { isDiskFullError } from "../disk/disk-reserve.ts";
import { readSegments } from "../disk.ts";
import type { MemberFlags } from "../flags/flags.ts";
import type { Log } from "../log/log.ts";
import { nativeChecksum as checksum } from "../native-checksum.ts";
import { PeerNetwork } from "../network.ts";
import type { PeerDialler } from "../peers/dial.ts";
import type { TlsBySide } from "../ports/listeners.ts";
import { Port } from "../ports/port.ts";
import { BackendError, type DamagedBackend, StartError } from "../start-error.ts";
import { lockAll, walDirectoryOf } from "./data-directory.ts";
import { readIdentity, type StoredIdentity } from "./identity.ts";

export interface RepairStart {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly dialler: PeerDialler;
  readonly tlsBySide: TlsBySide;
  readonly damage: DamagedBackend;
  readonly signal: AbortSignal | undefined;
}

/** Interval of the error about a repair that no member helps with. */
const reportMs = 10_000;
/** Pause after an attempt on a full disk. It doubles, because each attempt makes another member send its backend. */
const retryMs = { first: 1_000, max: 60_000 } as const;

const restoreRemedy =
  "move the data directory aside, then restore it from an exact copy, or from a snapshot (faultline runbook restore-snapshot --print)";

/**
 * Resolves when the backend is replaced. It waits as long as other members are known, because they may return. It also
 * waits for disk space.
 *
 * @throws BackendError if no other member is known; the reason of the signal after an abort
 */
export async function repairBackend(start: RepairStart): Promise<void> {
  const { flags, log, damage, signal } = start;
  if (flags.forceNewCluster) throw new BackendError(`${damage.finding}; force another member, or ${restoreRemedy}`);
  const memberDirectory = join(flags.dataDirectory, "member");
  const lock = await lockAll(flags, log);
  try {
    const identity = readIdentity(memberDirectory);
    if (identity === undefined || "problem" in identity) throw damage;
    log.error("the backend is damaged; asking the other members for an intact copy", { error: damage.finding });
    const snap = join(memberDirectory, "snap");
    const damaged = join(snap, `db-${newestContent(snap)}`);
    for (let waitMs: number = retryMs.first; ; waitMs = Math.min(2 * waitMs, retryMs.max)) {
      try {
        await fetchBackend(start, identity, memberDirectory);
        break;
      } catch (error) {
        if (!isDiskFullError(error)) throw error;
        const { size } = statSync(join(damaged, "data.mdb"));
        log.error("waiting for disk space", {
          error: `${messageOf(error)}; the repair needs about ${size} free bytes, and tries again in ${waitMs / 1_000} s`,
        });
        await pause(waitMs, undefined, { signal }).catch(() => signal?.throwIfAborted());
      }
    }
    log.warn("replaced the damaged backend, and kept its files", { dir: `${damaged}.damaged` });
  } finally {
    lock.release();
  }
}

async function fetchBackend(start: RepairStart, identity: StoredIdentity, memberDirectory: string): Promise<void> {
  const { flags, log, damage, signal } = start;
  const { membership, applied } = intactParts(join(memberDirectory, "snap"));
  const members = membership?.records ?? [];
  // After --force-new-cluster, the removed members may still run as a cluster with another history.
  const mayHelp = (id: MemberId): boolean => membership?.isRemoved(id) !== true;
  const { memberId, clusterId, restoredFrom } = identity;
  const isListed = members.some((record) => record.memberId === memberId);
  const known = isListed ? members : [...identity.members, ...identity.contacts, ...members];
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
    onLink: (id, isConnected) => isConnected && mayHelp(id) && repair.noteMember(id),
    encode: (message, version) => encodePeerMessage(message, version, undefined, checksum),
    decode: (bytes) => decodePeerMessage(bytes, undefined, checksum),
    problemOf: () => undefined,
    onMessage: (message) => mayHelp(message.from) && advance(() => repair.receive(message)),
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
