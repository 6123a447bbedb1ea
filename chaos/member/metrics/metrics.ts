/*
 * All metrics of a member, with etcd's names. Most are read from the member for each scrape; durations are recorded
 * here. @prometheus-io/client measures the process.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { collectDefaultMetrics, Registry } from "@prometheus-io/client";
import type { MemberId } from "../../../core/index.ts";
import { type Probe, probeChecks } from "../calls/health.ts";
import { descriptorLimit, systemLimit } from "../ports/file-descriptors.ts";
import { absentFamilies } from "./absent-families.ts";
import { CallFamilies } from "./call-families.ts";
import type { CallMeter, HandledCall } from "./call-meter.ts";
import { DurationFamilies, operationName } from "./duration-families.ts";
import { exposed, type Family, histogram, labelled, plain, powers, Tally, TallyTable } from "./exposition.ts";
import { PeerFamilies } from "./peer-families.ts";
import type { PeerTraffic } from "./peer-traffic.ts";
import { type StateSource, stateFamilies } from "./state-families.ts";

/** Sources of the metrics. */
export interface MetricsSource extends StateSource {
  readonly tickMs: number;
  /** Counts entries that take longer to apply. */
  readonly slowApplyMs: number;
  /** Also measures the duration of each client call. */
  readonly extensive: boolean;
  /** Counts of client calls. */
  readonly calls: () => CallMeter;
  readonly traffic: PeerTraffic;
}

const diskBounds = powers(0.001, 2, 14);

export class Metrics {
  readonly durations = new DurationFamilies();
  readonly contentType = Registry.PROMETHEUS_CONTENT_TYPE;
  readonly #source: MetricsSource;
  readonly #process = new Registry();
  readonly #families: readonly Family[];
  readonly #peers: PeerFamilies;
  readonly #fsync = new Tally(diskBounds);
  readonly #logWrite = new Tally(diskBounds);
  readonly #commit = new Tally(diskBounds);
  readonly #defrag = new Tally(powers(0.1, 2, 13));
  readonly #snapshot = new Tally(powers(0.01, 2, 17));
  readonly #apply = new TallyTable(powers(0.0001, 2, 20), ["version", "op", "success"]);
  readonly #compactionPiece = new Tally(powers(1, 2, 13));
  readonly #compaction = new Tally(powers(100, 2, 14));
  readonly #heartbeats = new Map<MemberId, number>();
  readonly #checks = new Map<
    string,
    { readonly probe: Probe; readonly name: string; last?: boolean; passed: number; failed: number }
  >();
  #leaderChanges = 0;
  #heartbeatsLate = 0;
  #slowApplies = 0;
  #appliedAtMs = 0;
  #logBytes = 0;
  #defragmenting = 0;
  #compactingSinceMs: number | undefined;
  #compactedAtSeconds = 0;
  /** The compacted revision after the last step. */
  #compactedTo: number | undefined;
  #pieces = 0;
  #healthy = 0;
  #unhealthy = 0;
  #scrapes = 0;
  /** Records a call that has ended. */
  readonly noteHandled: (call: HandledCall) => void;

  constructor(source: MetricsSource) {
    this.#source = source;
    collectDefaultMetrics({ register: this.#process });
    for (const { probe, name } of probeChecks)
      this.#checks.set(`${probe}/${name}`, { probe, name, passed: 0, failed: 0 });
    const calls = new CallFamilies(source);
    this.noteHandled = calls.note;
    this.#peers = new PeerFamilies({
      memberId: source.memberId,
      traffic: source.traffic,
      counts: () => source.member.counts,
    });
    this.#families = [
      ...stateFamilies(source),
      ...calls.families,
      ...this.durations.families,
      ...this.#peers.families,
      ...this.#ownFamilies(),
      ...absentFamilies,
    ];
  }

  #ownFamilies(): readonly Family[] {
    const checks = () => this.#checks.values();
    return [
      plain("counter", "etcd_server_leader_changes_seen_total", "Leader changes seen.", () => this.#leaderChanges),
      plain(
        "counter",
        "etcd_server_heartbeat_send_failures_total",
        "Heartbeats sent late because this member or its disk was overloaded.",
        () => this.#heartbeatsLate,
      ),
      plain("counter", "etcd_server_slow_apply_total", "Entries that took long to apply.", () => this.#slowApplies),
      this.#apply.family("etcd_server_apply_duration_seconds", "Duration of applying an entry."),
      plain("counter", "etcd_server_health_success", "Successful /health requests.", () => this.#healthy),
      plain("counter", "etcd_server_health_failures", "Failed /health requests.", () => this.#unhealthy),
      labelled("gauge", "etcd_server_healthcheck", "1 if the last run of the check passed.", function* () {
        for (const { probe, name, last } of checks()) {
          if (last !== undefined) yield { labels: { type: probe, name }, value: Number(last) };
        }
      }),
      labelled("counter", "etcd_server_healthchecks_total", "Health checks by result.", function* () {
        for (const { probe, name, passed, failed } of checks()) {
          yield { labels: { type: probe, name, status: "success" }, value: passed };
          yield { labels: { type: probe, name, status: "error" }, value: failed };
        }
      }),
      histogram("etcd_disk_wal_fsync_duration_seconds", "Duration of a sync of the log.", this.#fsync),
      histogram("etcd_disk_wal_write_duration_seconds", "Duration of a write to the log.", this.#logWrite),
      plain("gauge", "etcd_disk_wal_write_bytes_total", "Bytes written to the log.", () => this.#logBytes),
      histogram("etcd_disk_backend_commit_duration_seconds", "Duration of a commit of the backend.", this.#commit),
      histogram(
        "etcd_debugging_disk_backend_commit_write_duration_seconds",
        "Same as etcd_disk_backend_commit_duration_seconds: a commit of LMDB is one step.",
        this.#commit,
      ),
      histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of a defragmentation.", this.#defrag),
      plain(
        "gauge",
        "etcd_disk_defrag_inflight",
        "1 while the backend is being defragmented.",
        () => this.#defragmenting,
      ),
      histogram(
        "etcd_disk_backend_snapshot_duration_seconds",
        "Duration of sending a snapshot to a client.",
        this.#snapshot,
      ),
      histogram(
        "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
        "Duration of one step of a compaction.",
        this.#compactionPiece,
      ),
      histogram(
        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
        "Duration of a compaction.",
        this.#compaction,
      ),
      plain(
        "gauge",
        "etcd_debugging_mvcc_db_compaction_last",
        "Unix time of the last finished compaction.",
        () => this.#compactedAtSeconds,
      ),
      labelled("counter", "promhttp_metric_handler_requests_total", "Scrapes, by HTTP status.", () => [
        { labels: { code: "200" }, value: this.#scrapes },
        { labels: { code: "500" }, value: 0 },
        { labels: { code: "503" }, value: 0 },
      ]),
      plain("gauge", "promhttp_metric_handler_requests_in_flight", "Scrapes in progress, including this one.", () => 1),
      ...handleFamilies(),
    ];
  }

  // ---- recording -----------------------------------------------------------------------------------------------

  /** Call at the start of each step. The duration of the first applied operation is measured from here. */
  noteStep(nowMs: number, continuesEntry: boolean): void {
    // The duration of a large write includes all its steps.
    if (!continuesEntry) this.#appliedAtMs = nowMs;
  }

  /**
   * Records an applied operation. Its duration is measured from the previous operation or the start of the step.
   *
   * @returns the duration in ms
   */
  noteApplied(operation: string, ok: boolean): number {
    const nowMs = performance.now();
    const tookMs = nowMs - this.#appliedAtMs;
    this.#appliedAtMs = nowMs;
    if (tookMs >= this.#source.slowApplyMs) this.#slowApplies += 1;
    this.#tallyOf(operation, ok).observe(tookMs / 1_000);
    // A short compaction ends in the step in which it began.
    if (ok && operation === "compact") this.#compactingSinceMs ??= nowMs;
    return tookMs;
  }

  readonly #applyTallies = { ok: new Map<string, Tally>(), refused: new Map<string, Tally>() };
  #tallyOf(operation: string, ok: boolean): Tally {
    const known = ok ? this.#applyTallies.ok : this.#applyTallies.refused;
    let tally = known.get(operation);
    if (tally === undefined) {
      tally = this.#apply.of("v3", operationName(operation), String(ok));
      known.set(operation, tally);
    }
    return tally;
  }

  /** Call after each tick. */
  noteTick(nowMs: number): void {
    this.#peers.tick(nowMs);
  }

  /** Call after each step. Detects the steps of a compaction, and its end, by the counts of the member. */
  noteStepEnd(startedMs: number, clock: () => number): void {
    const { member } = this.#source;
    const [before, compactedTo] = [this.#compactedTo, member.compactedPhysically];
    this.#compactedTo = compactedTo;
    if (this.#compactingSinceMs === undefined && member.compactRevision <= Math.max(0, compactedTo)) return;
    const { compactionPieces, isCompacting } = member.counts;
    const nowMs = clock();
    if (compactionPieces > this.#pieces) this.#compactionPiece.observe(nowMs - startedMs);
    this.#pieces = compactionPieces;
    this.#compactingSinceMs ??= startedMs;
    if (isCompacting && compactedTo === (before ?? compactedTo)) return;
    this.#compaction.observe(nowMs - this.#compactingSinceMs);
    this.#compactingSinceMs = isCompacting ? nowMs : undefined;
    this.#compactedAtSeconds = Date.now() / 1_000;
  }

  /** Records a heartbeat. It is late if the previous one was sent more than two intervals ago. */
  noteHeartbeat(to: MemberId): void {
    const nowMs = performance.now();
    const before = this.#heartbeats.get(to);
    if (before !== undefined && nowMs - before > 2 * this.#source.tickMs) this.#heartbeatsLate += 1;
    this.#heartbeats.set(to, nowMs);
  }

  noteLeader(isKnown: boolean): void {
    if (isKnown) this.#leaderChanges += 1;
    this.#heartbeats.clear();
  }

  noteFsync(batch: { readonly writeMs: number; readonly syncMs: number; readonly bytes: number }): void {
    this.#logWrite.observe(batch.writeMs / 1_000);
    this.#fsync.observe(batch.syncMs / 1_000);
    this.#logBytes += batch.bytes;
  }
  noteCommit(durationMs: number): void {
    this.#commit.observe(durationMs / 1_000);
  }

  /** Measures a defragmentation. */
  async noteDefragmentation(work: Promise<void>): Promise<void> {
    this.#defragmenting = 1;
    const startedMs = performance.now();
    try {
      await work;
    } finally {
      this.#defragmenting = 0;
      this.#defrag.observe((performance.now() - startedMs) / 1_000);
    }
  }
  /** Measures sending a snapshot to a client. */
  async noteSnapshot(work: Promise<void>): Promise<void> {
    const startedMs = performance.now();
    await work;
    this.#snapshot.observe((performance.now() - startedMs) / 1_000);
  }

  noteHealth(healthy: boolean): void {
    if (healthy) this.#healthy += 1;
    else this.#unhealthy += 1;
  }
  noteCheck(check: { readonly probe: Probe; readonly name: string; readonly passed: boolean }): void {
    const counts = this.#checks.get(`${check.probe}/${check.name}`);
    if (counts === undefined) return;
    counts.last = check.passed;
    if (check.passed) counts.passed += 1;
    else counts.failed += 1;
  }

  /** Returns the response to a scrape. */
  async text(): Promise<string> {
    const text = `${exposed(this.#families)}${await this.#process.metrics()}`;
    this.#scrapes += 1;
    return text;
  }
}

/** Metrics of file descriptors and memory, if the system provides them. */
function handleFamilies(): Family[] {
  const limit = descriptorLimit();
  if (limit === undefined) return [];
  // Go reports unlimited memory as the largest 64-bit value.
  const memory = systemLimit("Max address space") ?? 2 ** 64;
  return [
    plain("gauge", "process_virtual_memory_max_bytes", "Limit of virtual memory.", () => memory),
    plain("gauge", "os_fd_limit", "Limit of file descriptors.", () => limit),
    plain("gauge", "os_fd_used", "Open file descriptors.", () => readdirSync("/proc/self/fd").length),
    ...networkFamilies(),
  ];
}

const netstatPath = "/proc/self/net/netstat";

/** As in Go's client, these count the traffic of the whole network namespace. */
function networkFamilies(): Family[] {
  if (!existsSync(netstatPath)) return [];
  const counter = (name: string) => (): number => {
    const lines = readFileSync(netstatPath, "utf8").match(/^IpExt:.*/gm) ?? [];
    const [names = [], values = []] = lines.map((line) => line.split(" "));
    return Number(values[names.indexOf(name)] ?? 0);
  };
  return [
    plain("counter", "process_network_receive_bytes_total", "Bytes received over the network.", counter("InOctets")),
    plain("counter", "process_network_transmit_bytes_total", "Bytes sent over the network.", counter("OutOctets")),
  ];
}
