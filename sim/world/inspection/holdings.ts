/*
 * Counts what a process holds, by the place to which it belongs: goroutines by their creator, open files by their name,
 * and sockets by their port. Its memory and its gauges have no such place.
 */
import { pathOf } from "../../../scenarios/disk/file-tree.ts";
import { type Goroutine, withoutPath } from "../../../scenarios/history/logs/go-stacks.ts";
import type { Descriptor } from "../../machine/descriptors.ts";
import { GuestSocket } from "../../machine/net/guest-socket.ts";
import { Socket } from "../../machine/net/socket.ts";
import type { GuestProcess } from "../../machine/process.ts";
import type { GuestNode } from "../node.ts";

export interface Holding {
  readonly kind: "goroutine" | "file" | "socket" | "gauge" | "memory";
  /** A function, a file name, a port or the name of a gauge. It is the same in all runs. */
  readonly place: string;
  readonly count: number;
  readonly goroutines: readonly Goroutine[];
  /** For memory: the KiB that each function of the server has allocated since the first count, and that are still live. */
  readonly sites?: ReadonlyMap<string, number>;
  /** Different files that exist, each open once. A server may keep all its files open, so they can grow with its data. */
  readonly mayBeData?: boolean;
}

/** By kind and place. */
export type Holdings = ReadonlyMap<string, Holding>;

const numberInName = /(?<![a-z])[\da-f]*\d[\da-f]*|\d+/g;
/** The place of the sockets that lead to clients. No pool needs one after its client has left. */
export const ofClients = "clients that have left";

/** @param isClient absent: the sockets of clients count for their port, as recorded causes of Go servers need */
export function holdingsOf(
  node: GuestNode,
  goroutines: readonly Goroutine[],
  isClient?: (ip: number) => boolean,
): Holdings {
  const holdings = new Map<string, Holding & { count: number; goroutines: Goroutine[] }>();
  const add = (kind: Holding["kind"], place: string, mayBeData = false): Goroutine[] => {
    const empty = { kind, place, mayBeData, count: 0, goroutines: [] };
    const holding = holdings.get(keyOf(empty)) ?? empty;
    holdings.set(keyOf(holding), holding);
    holding.count += 1;
    return holding.goroutines;
  };
  for (const goroutine of goroutines) add("goroutine", originOf(goroutine, node)).push(goroutine);
  const opened = new Set<object>();
  const countsByPath = new Map<string, number>();
  for (const descriptor of node.process?.descriptors ?? []) {
    const peer = descriptor instanceof GuestSocket ? descriptor.peer : undefined;
    if (descriptor.type === "socket") add("socket", peer && isClient?.(peer.ip) ? ofClients : portOf(descriptor));
    if (descriptor.type === "other") add("file", descriptor.name);
    if (descriptor.type === "path") {
      // An engine may open each of its files a few times. So only the file with the most descriptors counts for a place.
      const [count, place] = [1 + (countsByPath.get(descriptor.path) ?? 0), descriptor.path.replace(numberInName, "N")];
      countsByPath.set(descriptor.path, count);
      if (count > (holdings.get(keyOf({ kind: "file", place }))?.count ?? 0)) add("file", place);
    }
    if (descriptor.type !== "file") continue;
    const { node: file } = descriptor;
    const mayBeData = !opened.has(file) && file.links > 0;
    // Recorded causes have the second pattern, which also takes the end of a word such as "upload7".
    const number = mayBeData ? numberInName : /[\da-f]*\d[\da-f]*/g;
    add("file", pathOf(file).replace(number, "N") || "/", mayBeData);
    opened.add(file);
  }
  return holdings;
}

/** A server may keep what it has read in a log, a table, an index and a cache. */
export const copiesMax = 4;

/** Counts the KiB of a heap that the input of its process does not explain. */
export function memoryHolding(heapBytes: number, { readBytes }: GuestProcess): Holding {
  const count = Math.max(0, Math.floor((heapBytes - copiesMax * readBytes) / 1_024));
  return { kind: "memory", place: "the heap", count, goroutines: [] };
}

export const keyOf = ({ kind, place, mayBeData = false }: Pick<Holding, "kind" | "place" | "mayBeData">): string =>
  `${kind} ${mayBeData} ${place}`;

const nouns = {
  goroutine: "goroutines from",
  file: "descriptors of",
  socket: "sockets with",
  gauge: "objects of the gauge",
  memory: "memory in",
};
export const textOf = ({ kind, place }: Holding): string => `${nouns[kind]} ${place}`;

/** A library such as net/http creates the goroutines of all handlers, so the server's outermost function is added. */
function originOf({ creator, frames }: Goroutine, { isOwn }: GuestNode): string {
  const name = creator?.function ?? "main.main";
  const handler = isOwn(name) ? undefined : frames.findLast((frame) => isOwn(frame.function));
  return `${withoutPath(name)}${handler === undefined ? "" : ` for ${withoutPath(handler.function)}`}`;
}

/** The kernel gives the connecting end a higher port than servers have. */
function portOf(socket: Descriptor): string {
  const ends =
    socket instanceof Socket
      ? [socket.address, socket.peerAddress]
      : socket instanceof GuestSocket
        ? [socket.address, socket.peer]
        : [];
  const ports = ends.flatMap((end) => (end?.ip ? end.port : []));
  return ports.length < 2 ? "no connection" : `port ${Math.min(...ports)}`;
}
