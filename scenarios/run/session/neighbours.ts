/*
 * The further watches on the stream of a planned watcher. They load the server's queues for that stream, while the checks
 * read only the replies of the planned watch.
 */
import { type StreamRequest, type WatchCreateRequest, type WatchReply, watchIdOf } from "../../../core/index.ts";

/** Far above the ids that a member chooses. */
const firstId = 1_000_000n;
/** So many get the events of the planned watch. The others watch a key that no client writes, which costs little. */
const busyMax = 4;

/** Creates the watches, and cancels every third one at once. */
export function neighbourRequests(
  planned: WatchCreateRequest,
  count = 0,
): Extract<StreamRequest, { type: "watchCreate" | "watchCancel" }>[] {
  return Array.from({ length: count }, (_, number) => {
    const watchId = watchIdOf(firstId + BigInt(number));
    const keys = number < busyMax ? undefined : { key: Uint8Array.of(0xff), rangeEnd: undefined };
    const create = { ...planned, ...keys, watchId, fragment: number % 2 === 1 };
    return number % 3 === 2 ? [create, { type: "watchCancel", watchId } as const] : [create];
  }).flat();
}

export const isForNeighbour = ({ watchId }: WatchReply, count = 0): boolean =>
  watchId >= firstId && watchId < firstId + BigInt(count);
