/*
 * Records when each node, and each voter at another address, is away during a procedure. A member of etcd is asked directly. For a store file, the drill knows
 * no request that the server answers without its peers, so it relies on the port.
 */
import type { MemberId } from "../../../../core/index.ts";
import { Thread } from "../../../cluster/thread.ts";
import { addressOf, type NodesFile } from "../file/nodes-file.ts";
import type { NodeObserver } from "../observe/node-observer.ts";
import type { Period, Track } from "../observe/track.ts";
import { PortLog } from "./port-log.ts";
import type { Absences } from "./quorum-losses.ts";
import type { WatchApi } from "./watch-worker.ts";

export interface AbsenceLog {
  /** Also watches that member at these URLs, unless the log is closed. Returns the name of that place. */
  readonly watch: (memberId: MemberId, urls: readonly string[]) => string;
  /** By the name of the node or the place. A place at which its member has never answered has no entry. */
  close(): Promise<ReadonlyMap<string, Absences>>;
}

/** The newest misses of a port may only be probes that a busy drill has not finished. */
const lateProbeMsMax = 1_000;

export async function watchMembers({ nodes, credentials }: NodesFile): Promise<AbsenceLog> {
  const thread = new Thread<WatchApi>("watch-worker", process.env);
  await thread.call("begin", new Map(nodes.map(({ name, endpoint }) => [name, endpoint])), credentials);
  /** Bounded by the changes of members. */
  const places = new Set<string>();
  let isClosed = false;
  return {
    watch(memberId, urls) {
      const place = [memberId, ...urls].join(" ");
      if (!isClosed && !places.has(place)) thread.tell("add", place, memberId, urls);
      places.add(place);
      return place;
    },
    close() {
      isClosed = true;
      return thread.call("end").finally(() => thread.close());
    },
  };
}

export function watchPorts({ nodes }: NodesFile, observer: NodeObserver): AbsenceLog {
  const ports = nodes.map((node) => {
    const { answers, runs } = observer.of(node);
    return { name: node.name, runs, log: new PortLog(addressOf(node), () => answers.outage !== undefined) };
  });
  return {
    watch() {
      throw new Error("the voters of a store file never change");
    },
    async close() {
      await Promise.all(ports.map(({ log }) => log.close()));
      return new Map(
        ports.map(({ name, runs, log }) => [name, { proven: [...log.closed, ...silencesOf(runs)], possible: [] }]),
      );
    },
  };
}

/** A paused server, a lost host and a server behind a proxy refuse no connection. */
const silencesOf = ({ outages }: Track): Period[] =>
  outages.map(({ misses }) => ({
    fromMs: misses[0]?.atMs ?? 0,
    toMs: (misses.at(-1)?.askedMs ?? 0) - lateProbeMsMax,
  }));
