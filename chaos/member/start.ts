/*
 * Starts a member in etcd's order: ports, TLS files, discovery, data directory, defragmentation, then the member itself.
 * lifecycle.ts loads this file after it has bound the addresses for clients, because loading takes a large part of the start.
 */
import { join } from "node:path";
import { defragment } from "./backend/defragment.ts";
import { heapLimitWarning } from "./backend/heap-limit.ts";
import { heapProblem } from "./backend/heap-need.ts";
import type { LmdbBackend } from "./backend.ts";
import { openDataDirectory } from "./bootstrap/data-directory.ts";
import { hasIdentity, memberIdFor } from "./bootstrap/identity.ts";
import { askRunningCluster, joinRunningCluster } from "./bootstrap/join.ts";
import { repairBackend } from "./bootstrap/repair.ts";
import { membersFromSrv } from "./bootstrap/srv-discovery.ts";
import { openSignedTokens } from "./calls/signed-tokens.ts";
import type { Environment } from "./flags/flag-sources.ts";
import type { MemberFlags } from "./flags/flags.ts";
import type { Log } from "./log/log.ts";
import { probe } from "./ports/bound-address.ts";
import type { ClientAddresses } from "./ports/client-addresses.ts";
import { MemberProcess } from "./process.ts";
import { openServiceManager } from "./service-manager.ts";
import { BackendError, DamagedBackend, StartError } from "./start-error.ts";
import { openTls } from "./tls.ts";

/** Time that other members have to say whether their cluster is running. */
const askTimeoutMs = 1_000;
/** Longer, because a member that joins cannot start without an answer. */
const joinTimeoutMs = 10_000;

/**
 * Starts a member in this process. The caller handles signals and awaits `ended`.
 *
 * @param signal ends the wait for a repair of the backend
 * @throws StartError, BackendError or LogError if the member cannot start; everything it opened is closed then
 */
export async function startMemberProcess(
  flags: MemberFlags,
  log: Log,
  clientAddresses: ClientAddresses,
  environment: Environment,
  signal?: AbortSignal,
): Promise<MemberProcess> {
  const warning = heapLimitWarning(flags.config.quotaBytes);
  if (warning !== undefined) log.warn(warning);
  await probePorts(flags);
  const { dialler, tlsBySide } = await openTls(flags, log);
  const tokens = await openSignedTokens(flags.tokens);
  const serviceManager = await openServiceManager(environment, log);
  const asking = { timeoutMs: askTimeoutMs, dialler };
  const start = async (): Promise<MemberProcess> => {
    const directory = await openDataDirectory(await withDiscovery(flags, log), log, {
      askPeers: (members, own) => askRunningCluster(members, own, asking),
      join: (cluster, own) => joinRunningCluster(cluster, own, { dialler, timeoutMs: joinTimeoutMs }),
    });
    try {
      const tooSmall = heapProblem(directory.backend, directory.backend.size().usedBytes);
      if (tooSmall !== undefined) throw new StartError("cannot start", tooSmall);
      await defragmentAtStart(directory.backend, flags.bootDefragmentBytes, log);
      return await MemberProcess.start({
        flags,
        log,
        directory,
        dialler,
        tlsBySide,
        tokens,
        serviceManager,
        clientAddresses,
      });
    } catch (error) {
      directory.backend.close();
      directory.lock.release();
      throw error;
    }
  };
  try {
    return await start();
  } catch (damage) {
    if (!(damage instanceof DamagedBackend)) throw damage;
    await repairBackend({ flags, log, dialler, tlsBySide, damage, signal });
    return start();
  }
}

/** Reports a port that is in use before the data directory is touched. The ports are opened for good later. */
async function probePorts(flags: MemberFlags): Promise<void> {
  for (const address of [...flags.listenPeer, ...flags.listenMetrics]) {
    await probe(address).catch((error: Error) => {
      throw new StartError("listen failed", error.message);
    });
  }
}

/** Replaces `initialCluster` by the members found through DNS or another etcd. Only the first start needs them. */
async function withDiscovery(flags: MemberFlags, log: Log): Promise<MemberFlags> {
  const { name, advertisePeerUrls, discoverySrv, discoveryRegistry, dataDirectory } = flags;
  if (hasIdentity(join(dataDirectory, "member"))) return flags;
  if (discoverySrv !== undefined) {
    return { ...flags, initialCluster: await membersFromSrv(discoverySrv, { name, advertisePeerUrls, log }) };
  }
  if (discoveryRegistry === undefined) return flags;
  // Loaded only here, because most starts need no etcd client.
  const { membersFromEtcd } = await import("./bootstrap/v3-discovery.ts");
  const { token } = discoveryRegistry;
  const own = { memberId: memberIdFor(advertisePeerUrls, token), name, advertisePeerUrls, log };
  return { ...flags, initialCluster: await membersFromEtcd(discoveryRegistry, own), clusterToken: token };
}

/** @param thresholdBytes defragments only if this frees at least so much; 0: never */
async function defragmentAtStart(backend: LmdbBackend, thresholdBytes: number, log: Log): Promise<void> {
  if (thresholdBytes === 0) return;
  const { allocatedBytes, usedBytes } = backend.size();
  const fields = { "freeable-bytes": allocatedBytes - usedBytes, "threshold-bytes": thresholdBytes };
  if (allocatedBytes - usedBytes < thresholdBytes) {
    log.info("skipping defragmentation at start", fields);
    return;
  }
  log.info("defragmenting at start", fields);
  try {
    await defragment(backend);
  } catch (error) {
    // The backend is unchanged, and the member can work with it.
    if (!(error instanceof BackendError) || error instanceof DamagedBackend) throw error;
    log.warn("cannot defragment at start", { error: error.message });
    return;
  }
  log.info("finished defragmenting at start", { "current-db-size-bytes": backend.size().allocatedBytes });
}
