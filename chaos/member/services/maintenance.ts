/*
 * The calls of the Maintenance service that concern the files of this member and not replicated state: Hash, Defragment
 * and Snapshot. Source: etcd v3 API, Maintenance.
 */
import { create } from "@bufbuild/protobuf";
import { type ClusterId, type Member, type MemberId, openAppliedView } from "../../../core/index.ts";
import {
  DefragmentRequestSchema,
  DefragmentResponseSchema,
  HashRequestSchema,
  HashResponseSchema,
  SnapshotRequestSchema,
  SnapshotResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { headerToWire } from "../../../core/wire/key-value.ts";
import { defragment } from "../backend/defragment.ts";
import type { LmdbBackend } from "../backend.ts";
import { statusOf } from "../calls/call-bridge.ts";
import type { CallTarget, LocalService } from "../calls/call-router.ts";
import type { Metrics } from "../metrics/metrics.ts";
import { BackendHash } from "./backend-hash.ts";
import { CallFailure } from "./client.ts";
import { streamService, unaryService } from "./local-service.ts";
import { sendSnapshot } from "./snapshot-stream.ts";

export interface MaintenanceOptions {
  readonly target: CallTarget;
  readonly member: Pick<Member, "raft" | "currentRevision" | "appliedIndex">;
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly backend: LmdbBackend;
  /** Commits the backend. It stops the member if the disk fails. */
  readonly commitNow: () => void;
  readonly metrics: Pick<Metrics, "noteDefragmentation" | "noteSnapshot">;
}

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
        defragmenting ??= options.metrics.noteDefragmentation(defragmentOrStop(options)).finally(() => {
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
        const view = openAppliedView(backend);
        snapshots++;
        try {
          const receiver = { send, isGone: () => client.isGone };
          await options.metrics.noteSnapshot(sendSnapshot(view, member.raft.configuration, receiver));
        } finally {
          view.close();
          snapshots--;
        }
      }),
    ],
  ];
}

/**
 * A defragmentation also commits the backend. If that commit cannot write its meta page, LMDB refuses all further calls,
 * and the next read would panic. So the member repeats the commit at once, and stops in order if that fails too.
 */
async function defragmentOrStop({ backend, commitNow }: MaintenanceOptions): Promise<void> {
  try {
    await defragment(backend);
  } catch (error) {
    commitNow();
    throw error;
  }
}
