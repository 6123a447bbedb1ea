/*
 * Records when each node is away during a procedure. A member of etcd is asked directly. For a store file, the drill knows
 * no request that the server answers without its peers, so it relies on the port.
 */
import { Thread } from "../../../../cluster/thread.ts";
import { addressOf, type NodesFile } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Period, Track } from "../observe/track.ts";
import { PortLog } from "./port-log.ts";
import type { Absences } from "./quorum-losses.ts";
import type { WatchApi } from "./watch-worker.ts";

export interface AbsenceLog {
  /** In the order of the file. */
  close(): Promise<readonly Absences[]>;
}

/** The newest misses of a port may only be probes that a busy drill has not finished. */
const lateProbeMsMax = 1_000;

export async function watchMembers({ nodes, credentials }: NodesFile): Promise<AbsenceLog> {
  const thread = new Thread<WatchApi>("watch-worker", process.env);
  const endpoints = nodes.map(({ endpoint }) => endpoint);
  await thread.call("begin", endpoints, credentials);
  return { close: () => thread.call("end").finally(() => thread.close()) };
}

export function watchPorts({ nodes }: NodesFile, observer: NodeObserver): AbsenceLog {
  const ports = nodes.map((node) => {
    const { answers, runs } = observer.of(node);
    return { runs, log: new PortLog(addressOf(node), () => answers.outage !== undefined) };
  });
  return {
    async close() {
      await Promise.all(ports.map(({ log }) => log.close()));
      return ports.map(({ runs, log }) => ({ proven: [...log.closed, ...silencesOf(runs)], possible: [] }));
    },
  };
}

/** A paused server, a lost host and a server behind a proxy refuse no connection. */
const silencesOf = ({ outages }: Track): Period[] =>
  outages.map(({ misses }) => ({
    fromMs: misses[0]?.atMs ?? 0,
    toMs: (misses.at(-1)?.askedMs ?? 0) - lateProbeMsMax,
  }));
