/*
 * Metrics of parts of etcd that this member does not have. Dashboards and alerts query them, so they exist with the
 * value 0, as in an etcd that does not use these parts.
 */
import { type Family, histogram, labelled, plain, powers, type Sample, Tally } from "./exposition.ts";

const seconds = powers(0.001, 2, 14);

const store = "Always 0: this member has no separate v2 store.";
const proxy = "Always 0: this is no gRPC proxy.";
const snapshotFile = "Always 0: the backend serves as the snapshot, and there are no snapshot files.";
const tree = "Always 0: a step of bbolt's commit, which LMDB does not have.";

const noActions = (...actions: readonly string[]): readonly Sample[] =>
  actions.map((action) => ({ labels: { action }, value: 0 }));

export const absentFamilies: readonly Family[] = [
  labelled("counter", "etcd_debugging_store_reads_total", store, () => noActions("getRecursive")),
  labelled("counter", "etcd_debugging_store_writes_total", store, () => noActions("create", "set")),
  ...["reads_failed_total", "writes_failed_total"].map((name) =>
    labelled("counter", `etcd_debugging_store_${name}`, store, () => []),
  ),
  plain("counter", "etcd_debugging_store_expires_total", store, () => 0),
  plain("counter", "etcd_debugging_store_watch_requests_total", store, () => 0),
  plain("gauge", "etcd_debugging_store_watchers", store, () => 0),
  ...["cache_hits", "cache_keys", "cache_misses", "watchers_coalescing"].map((name) =>
    plain("gauge", `etcd_grpc_proxy_${name}_total`, proxy, () => 0),
  ),
  plain("counter", "etcd_grpc_proxy_events_coalescing_total", proxy, () => 0),
  ...["etcd_snap_fsync", "etcd_snap_db_fsync", "etcd_debugging_snap_save_total"].map((name) =>
    histogram(`${name}_duration_seconds`, snapshotFile, new Tally(seconds)),
  ),
  histogram("etcd_debugging_snap_save_marshalling_duration_seconds", snapshotFile, new Tally(seconds)),
  histogram("etcd_snap_db_save_total_duration_seconds", snapshotFile, new Tally(powers(0.1, 2, 10))),
  ...["rebalance", "spill"].map((step) =>
    histogram(`etcd_debugging_disk_backend_commit_${step}_duration_seconds`, tree, new Tally(seconds)),
  ),
  histogram(
    "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
    "Always 0: the index is compacted in the steps of a compaction.",
    new Tally(powers(0.5, 2, 14)),
  ),
];
