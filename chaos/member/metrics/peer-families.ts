/*
 * Metrics of the traffic between this member and each other member.
 */
import { hexOf, type MemberCounts, type MemberId } from "../../../core/index.ts";
import { type Family, type Labels, labelled, powers, TallyTable } from "./exposition.ts";
import type { PeerTraffic } from "./peer-traffic.ts";

export interface PeerSource {
  readonly memberId: MemberId;
  readonly traffic: PeerTraffic;
  readonly counts: () => MemberCounts;
}

/** Creates families with one sample for each peer. */
const perPeer =
  (labelsOf: (peer: string) => Labels) =>
  (type: "counter" | "gauge", name: string, help: string, read: () => Iterable<readonly [MemberId, number]>) =>
    labelled(type, name, help, () => [...read()].map(([peer, value]) => ({ labels: labelsOf(hexOf(peer)), value })));

export class PeerFamilies {
  readonly #source: PeerSource;
  readonly #sending = new TallyTable(powers(0.1, 2, 10), ["To"]);
  readonly #receiving = new TallyTable(powers(0.1, 2, 10), ["From"]);
  /** Start times of snapshots that are being sent. */
  readonly #since = new Map<MemberId, number>();
  #arriving: { readonly from: MemberId; readonly sinceMs: number; readonly received: number } | undefined;
  readonly #brokenOff = new Map<MemberId, number>();

  constructor(source: PeerSource) {
    this.#source = source;
  }

  /** Call once per tick. Detects the start and end of snapshots, so their durations are accurate to one tick. */
  tick(nowMs: number): void {
    for (const [to, { sending }] of this.#source.counts().snapshotsSent) {
      const since = this.#since.get(to);
      if (sending > 0 && since === undefined) this.#since.set(to, nowMs);
      else if (sending === 0 && since !== undefined) {
        this.#since.delete(to);
        this.#sending.of(hexOf(to)).observe((nowMs - since) / 1_000);
      }
    }
    const { snapshotFrom, snapshotsReceived } = this.#source.counts();
    const arriving = this.#arriving;
    if (arriving !== undefined && snapshotFrom !== arriving.from) {
      const isWhole = (snapshotsReceived.get(arriving.from) ?? 0) > arriving.received;
      if (isWhole) this.#receiving.of(hexOf(arriving.from)).observe((nowMs - arriving.sinceMs) / 1_000);
      else this.#brokenOff.set(arriving.from, (this.#brokenOff.get(arriving.from) ?? 0) + 1);
      this.#arriving = undefined;
    }
    if (snapshotFrom !== undefined) {
      const received = snapshotsReceived.get(snapshotFrom) ?? 0;
      this.#arriving ??= { from: snapshotFrom, sinceMs: nowMs, received };
    }
  }

  get families(): readonly Family[] {
    const { traffic, memberId, counts } = this.#source;
    const local = hexOf(memberId);
    const to = perPeer((To) => ({ To }));
    const from = perPeer((From) => ({ From }));
    const pair = perPeer((Remote) => ({ Local: local, Remote }));
    const sent = (of: "sending" | "sent" | "failed") => (): Iterable<readonly [MemberId, number]> =>
      [...counts().snapshotsSent].map(([peer, each]) => [peer, each[of]] as const);
    return [
      to("counter", "etcd_network_peer_sent_bytes_total", "Bytes sent.", () => traffic.sentBytes),
      to("counter", "etcd_network_peer_sent_failures_total", "Messages that could not be sent.", () => traffic.unsent),
      from("counter", "etcd_network_peer_received_bytes_total", "Bytes received.", () => traffic.receivedBytes),
      from("counter", "etcd_network_peer_received_failures_total", "Invalid frames.", () => traffic.malformed),
      traffic.roundTrips.family("etcd_network_peer_round_trip_time_seconds", "Round-trip time of probes."),
      pair("gauge", "etcd_network_active_peers", "1 for each connected member.", () => traffic.active),
      pair("gauge", "etcd_network_known_peers", "1 for each member of the cluster, including this one.", () =>
        [...traffic.active.keys(), memberId].map((id) => [id, 1] as const),
      ),
      pair("counter", "etcd_network_disconnected_peers_total", "Connections lost.", () => traffic.disconnections),
      to("counter", "etcd_network_snapshot_send_success", "Snapshots sent.", sent("sent")),
      to("counter", "etcd_network_snapshot_send_failures", "Snapshots that could not be sent.", sent("failed")),
      to("gauge", "etcd_network_snapshot_send_inflights_total", "Snapshots being sent.", sent("sending")),
      this.#sending.family(
        "etcd_network_snapshot_send_total_duration_seconds",
        "Duration of sending a snapshot, measured in whole ticks.",
      ),
      from("counter", "etcd_network_snapshot_receive_success", "Snapshots received.", () => counts().snapshotsReceived),
      from(
        "counter",
        "etcd_network_snapshot_receive_failures",
        "Snapshots that were received only partly.",
        () => this.#brokenOff,
      ),
      from("gauge", "etcd_network_snapshot_receive_inflights_total", "Snapshots being received.", () => {
        const { snapshotFrom } = counts();
        return snapshotFrom === undefined ? [] : [[snapshotFrom, 1] as const];
      }),
      this.#receiving.family(
        "etcd_network_snapshot_receive_total_duration_seconds",
        "Duration of receiving a snapshot, measured in whole ticks.",
      ),
    ];
  }
}
