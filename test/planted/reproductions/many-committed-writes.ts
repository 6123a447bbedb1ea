/*
 * Committed entries do not count towards the limit of uncommitted bytes, however many there are.
 */
import { TestCluster } from "../../kit/cluster.ts";
import { accepted, putOf } from "../../kit/requests.ts";

export function reproduce(): void {
  const cluster = new TestCluster({ size: 1, config: { uncommittedBytesMax: 4_096, requestBytesMax: 1_024 } });
  const leader = cluster.elect();
  for (let count = 0; count < 300; count++) accepted(cluster.call(leader, putOf("k")));
}
