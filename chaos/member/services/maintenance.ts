/*
 * The calls of the Maintenance service that concern the files of this member and not replicated state: Hash, Defragment
 * and Snapshot. Source: etcd v3 API, Maintenance.
 */
import { createHash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import { assert, type ClusterId, type Member, type MemberId, openAppliedView } from "../../../core/index.ts";
import {
  DefragmentRequestSchema,
  DefragmentResponseSchema,
  HashRequestSchema,
  HashResponseSchema,
  SnapshotRequestSchema,
  type SnapshotResponse,
  SnapshotResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { headerToWire } from "../../../core/wire/key-value.ts";
import { defragment } from "../backend/defragment.ts";
import { writeEtcdFile } from "../backend/etcd-backend.ts";
import type { LmdbBackend } from "../backend.ts";
import { statusOf } from "../calls/call-bridge.ts";
import type { CallTarget, LocalService } from "../calls/call-router.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { snapshotVersion } from "../version.ts";
import { BackendHash } from "./backend-hash.ts";
import { CallFailure, ClientGone } from "./client.ts";
import { streamService, unaryService } from "./local-service.ts";

export interface MaintenanceOptions {
  readonly target: CallTarget;
  readonly member: Pick<Member, "raft" | "currentRevision" | "appliedIndex">;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly backend: LmdbBackend;
  readonly metrics: Pick<Metrics, "noteDefragmentation" | "noteSnapshot">;
}

const chunkBytes = 32 * 1024;
/** Maximum number of concurrent snapshots. Each keeps a view of the backend open, and pages in memory. */
const snapshotsMax = 8;

/** Calls of the service by path. */
export function maintenanceService(options: MaintenanceOptions): [string, LocalService][] {
  const { target, member, backend } = options;
  const refuseLearner = (): void => {
    const { configuration, id } = member.raft;
    if (configuration.learners.includes(id)) throw new CallFailure(statusOf("notSupportedForLearner"));
  };
  /** The defragmentation in progress. Further requests wait for it instead of starting another. */
  let defragmenting: Promise<void> | undefined;
  const { memberId, clusterId } = options;
  const hashes = new BackendHash({
    appliedIndex: () => member.appliedIndex,
    header: () => headerToWire({ memberId, clusterId, revision: member.currentRevision, raftTerm: member.raft.term }),
    openView: () => openAppliedView(backend),
  });
  let snapshots = 0;
  return [
    [
      "/etcdserverpb.Maintenance/Hash",
      unaryService(target, HashRequestSchema, HashResponseSchema, async (client) => {
        refuseLearner();
        return create(HashResponseSchema, await hashes.of(client));
      }),
    ],
    [
      "/etcdserverpb.Maintenance/Defragment",
      unaryService(target, DefragmentRequestSchema, DefragmentResponseSchema, async () => {
        refuseLearner();
        defragmenting ??= options.metrics.noteDefragmentation(defragment(backend)).finally(() => {
          defragmenting = undefined;
        });
        await defragmenting;
        return create(DefragmentResponseSchema);
      }),
    ],
    [
      "/etcdserverpb.Maintenance/Snapshot",
      streamService(target, SnapshotRequestSchema, SnapshotResponseSchema, async (client, _request, send) => {
        if (snapshots >= snapshotsMax) throw new CallFailure(statusOf("tooManyRequests"));
        snapshots++;
        try {
          await options.metrics.noteSnapshot(sendSnapshot(options, send, () => client.isGone));
        } finally {
          snapshots--;
        }
      }),
    ],
  ];
}

/**
 * Sends the backend as a bbolt file without storing it: the disk may have no space for a second copy. Each message
 * contains the remaining size, and the first pages refer to the rest. The file is therefore generated twice from one
 * view: the first time for its size and first pages, the second time to send it.
 */
async function sendSnapshot(
  { backend, member }: MaintenanceOptions,
  send: (reply: SnapshotResponse) => Promise<void>,
  isGone: () => boolean,
): Promise<void> {
  const { configuration } = member.raft;
  const version = snapshotVersion;
  const view = openAppliedView(backend);
  try {
    const checkClient = (): void => {
      if (isGone()) throw new ClientGone();
    };
    /** Pages that are not sent yet. */
    let waiting: Uint8Array[] = [];
    const keepFirst = (pages: Uint8Array, position: number): void => {
      if (position === 0) waiting.push(pages);
    };
    const sizeBytes = await writeEtcdFile(view, { write: keepFirst }, configuration, checkClient);
    const hash = createHash("sha256");
    let sentBytes = 0;
    const sendWaiting = async (): Promise<void> => {
      const pages = Buffer.concat(waiting);
      waiting = [];
      let at = 0;
      // As in etcd, only the last message is shorter.
      while (pages.length - at >= chunkBytes || (at < pages.length && sentBytes + pages.length - at === sizeBytes)) {
        const blob = pages.subarray(at, at + chunkBytes);
        hash.update(blob);
        at += blob.length;
        sentBytes += blob.length;
        await send(create(SnapshotResponseSchema, { remainingBytes: BigInt(sizeBytes - sentBytes), blob, version }));
      }
      if (at < pages.length) waiting.push(pages.subarray(at));
      checkClient();
    };
    const keepOthers = (pages: Uint8Array, position: number): void => {
      // Copied, because the writer reuses its buffer.
      if (position > 0) waiting.push(pages.slice());
    };
    await writeEtcdFile(view, { write: keepOthers }, configuration, sendWaiting);
    await sendWaiting();
    assert(sentBytes === sizeBytes, "both passes over a view give the same file", sentBytes, sizeBytes);
    await send(create(SnapshotResponseSchema, { blob: new Uint8Array(hash.digest()), version }));
  } finally {
    view.close();
  }
}
