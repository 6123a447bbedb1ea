/*
 * Reads from the metrics of a real member how many snapshots its process has received.
 */
import type { Server } from "../../bench/servers.ts";

export async function snapshotsReceivedBy({ clientPort }: Server): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${clientPort}/metrics`)).text();
  const counts = [...metrics.matchAll(/^etcd_network_snapshot_receive_success\S* (\d+)$/gm)];
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
}
