/*
 * Starts the core of a member from its data directory: replays the log on top of the backend.
 */

import {
  type Checksum,
  hexOf,
  type Member,
  type MemberStart,
  type MemberStarted,
  type Output,
  startMember,
} from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import type { LmdbBackend } from "../backend.ts";
import { UnsentAnswers } from "../calls/unsent-answers.ts";
import { MemberClock } from "../clock.ts";
import { type DurableRecord, endOfLog } from "../disk/durable-record.ts";
import { rewriteDoubtful } from "../disk.ts";
import type { MemberFlags } from "../flags/flags.ts";
import type { Log } from "../log/log.ts";
import { nativeChecksum as checksum } from "../native-checksum.ts";
import { realRandom } from "../random.ts";
import { BackendError, DamagedBackend, replacementRemedy, StartError } from "../start-error.ts";
import { etcdVersion } from "../version.ts";
import type { OpenedDirectory } from "./data-directory.ts";
import { warnAboutPeerUrlMismatch } from "./peer-url-mismatch.ts";

export interface StartedCore {
  readonly member: Member;
  readonly clock: MemberClock;
  readonly checksum: Checksum;
  readonly durable: DurableRecord | undefined;
  readonly unsentAnswers: UnsentAnswers;
  /** Outputs of the start. The loop must carry them out before the first step. */
  readonly outputs: readonly Output[];
  /** Reports each entry that is applied from this call on. Entries replayed during the start are not reported. */
  onApplied(listener: (operation: string, ok: boolean) => void): void;
}

/** @throws StartError if the content of the directory does not allow a start */
export function startCore(start: {
  readonly flags: MemberFlags;
  readonly log: Log;
  readonly directory: OpenedDirectory;
}): StartedCore {
  const { flags, directory, log } = start;
  const { memberId, clusterId, members, incarnation, history = {} } = directory.identity;
  log.info("starting an etcd server", {
    "etcd-version": etcdVersion,
    name: flags.name,
    "data-dir": flags.dataDirectory,
    "wal-dir": directory.walDirectory,
    "initial-advertise-peer-urls": flags.advertisePeerUrls,
    "advertise-client-urls": flags.advertiseClientUrls,
    "heartbeat-interval": `${flags.config.tickMs}ms`,
    "election-timeout": `${flags.electionTimeoutMs}ms`,
    "local-member-id": hexOf(memberId),
    "cluster-id": hexOf(clusterId),
  });
  let reportApplied = (_operation: string, _ok: boolean): void => {};
  const clock = new MemberClock(directory.points);
  const unsentAnswers = new UnsentAnswers(flags.config.answerBytesMax);
  const started = startFrom(directory.backend, {
    identity: { name: flags.name, memberId, clusterId, clientUrls: flags.advertiseClientUrls },
    config: flags.config,
    segments: directory.segments,
    members,
    random: realRandom(),
    checksum,
    incarnation,
    disk: directory.disk,
    history,
    nowMs: clock.nowMs(),
    unsentAnswerBytes: (bytesMax) => unsentAnswers.shrinkTo(bytesMax),
    forceNewCluster: flags.forceNewCluster,
    onApplied: (operation, ok) => reportApplied(operation, ok),
  });
  if (!started.ok) {
    const mayBeElsewhere = directory.segments.length === 0 && flags.walHome === undefined;
    const hint = mayBeElsewhere ? "; if this member was started with --wal-dir before, give it again" : "";
    throw new StartError("cannot start", `${started.reason}${hint}`);
  }
  warnAboutPeerUrlMismatch(started.member.members, { memberId, flags, log });
  if (flags.fsync) rewriteDoubtful(directory.walDirectory, started.doubtful);
  const durable = flags.fsync ? directory.witness.begin(directory.identity, endOfLog(directory.segments)) : undefined;
  directory.backend.removeStale();
  // Frees the bytes of the log as read from disk: they are large and no longer needed.
  directory.segments.splice(0);
  return {
    member: started.member,
    clock,
    checksum,
    durable,
    unsentAnswers,
    outputs: started.outputs,
    onApplied: (listener) => {
      reportApplied = listener;
    },
  };
}

/**
 * Starts the member and turns a failure into an error that names the backend.
 *
 * @throws BackendError
 */
function startFrom(backend: LmdbBackend, start: Omit<MemberStart, "backend">): MemberStarted {
  try {
    return startMember({ ...start, backend });
  } catch (error) {
    if (error instanceof DamagedBackend) throw error;
    const text = messageOf(error);
    // A lack of memory, for example, says nothing about the files.
    if (error instanceof RangeError && /allocation|maximum size/i.test(text))
      throw new BackendError(`${backend.directory} could not be loaded: ${text}; give the member more memory`);
    throw new BackendError(`${backend.directory} does not hold the state of a member: ${text}; ${replacementRemedy}`);
  }
}
