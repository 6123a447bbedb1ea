/*
 * Reads the gauges of a member that are at most 1 without clients. They reveal leaks that are too small to show in its heap.
 */

import type { Machine } from "../../machine/machine.ts";
import { byteSocketOf } from "../../machine/net/byte-socket.ts";
import { clientPort } from "./addresses.ts";

const gauges = [
  "etcd_debugging_mvcc_watcher_total",
  "etcd_debugging_mvcc_watch_stream_total",
  "etcd_mvcc_db_open_read_transactions",
  "etcd_server_proposals_pending",
];

/** Connects from the member's own machine, because clients are shut out. */
export function readGauges({ network, ip }: Machine, onGauge: (name: string, count: number) => void): void {
  let response = "";
  const socket = byteSocketOf(network.connect(ip, { ip, port: clientPort }), {
    data: (bytes) => {
      response += Buffer.from(bytes).toString("latin1");
    },
    closed: () => {
      for (const [, name = "", count] of response.matchAll(/^(\w+) (\d+)\n/gm)) {
        if (gauges.includes(name)) onGauge(name, Number(count));
      }
    },
  });
  // A response of HTTP/1.0 has no chunks, and ends with its connection.
  socket.write(Buffer.from("GET /metrics HTTP/1.0\r\n\r\n"));
}
