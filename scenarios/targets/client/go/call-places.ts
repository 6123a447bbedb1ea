/*
 * Finds the line of a program that has made a call. When the request of a Go program arrives, the goroutine still waits in the method
 * of the client. A call that the client makes by itself, such as a keep-alive, has no such line.
 */

import type { HistoryEvent } from "../../../history/history.ts";
import { type Frame, frameText, goroutinesIn, isOfGo, isOwn } from "../../../history/logs/go-stacks.ts";
import type { Transport } from "../calls/transport.ts";

interface PlacesOptions {
  /** It grows. */
  readonly history: readonly HistoryEvent[];
  /** The wanted calls and watches, such as "call 7" and "watch 2". Absent: all. */
  readonly marks?: readonly string[];
  readonly onComplete?: () => void;
}

export class CallPlaces {
  readonly found = new Map<string, string>();
  readonly #options: PlacesOptions;
  readonly #awaited: Set<string> | undefined;
  /** The place of the last watch of each client and range. It stands for the watches that resume it. */
  readonly #ofRanges = new Map<string, string>();

  constructor(options: PlacesOptions) {
    this.#options = options;
    this.#awaited = options.marks && new Set(options.marks);
  }

  /**
   * @param recorded a transport that writes to the history
   * @param placeNow gets the gRPC method of a request that is being sent
   */
  following(recorded: Transport, placeNow: (path: string) => string | undefined): Transport {
    const { history } = this.#options;
    if (this.#awaited?.size === 0) return recorded;
    return (head, listener) => {
      const call = recorded(head, listener);
      const send = (bytes: Uint8Array): void => {
        const { length } = history;
        call.send(bytes);
        for (const event of history.slice(length)) this.#note(event, () => placeNow(head.path));
      };
      return { ...call, send };
    };
  }

  #note(event: HistoryEvent, placeNow: () => string | undefined): void {
    if (event.type === "call") this.#keep(`call ${event.id}`, placeNow);
    if (event.type !== "watchOpen") return;
    const range = JSON.stringify([event.caller, event.key, event.rangeEnd]);
    const place = placeNow() ?? this.#ofRanges.get(range);
    if (place !== undefined) this.#ofRanges.set(range, place);
    this.#keep(`watch ${event.watch}`, () => place);
  }

  #keep(mark: string, placeNow: () => string | undefined): void {
    if (this.#awaited?.delete(mark) === false) return;
    const place = placeNow();
    if (place !== undefined) this.found.set(mark, place);
    if (this.#awaited?.size === 0) this.#options.onComplete?.();
  }
}

const ofClient = /^(?:go\.etcd\.io\/|github\.com\/coreos\/etcd\/|google\.golang\.org\/)/;
const placesMax = 3;

/**
 * Returns the caller of the client, and also the user's line if the caller is a library. Several goroutines may wait in
 * the same method; all their places are then named.
 *
 * @param path the gRPC method
 */
export function placeOfCall(path: string, stacks: readonly string[]): string | undefined {
  const method = path.replace(/.*\//, "");
  const isMethod = ({ function: name }: Frame): boolean =>
    name.endsWith(`Client).${method}`) || name.endsWith(`(*watcher).${method}`);
  const places = goroutinesIn(stacks).flatMap(({ frames }) => {
    const position = frames.findLastIndex(isMethod);
    const callers = position < 0 ? [] : frames.slice(position + 1).filter((frame) => !isOfGo(frame));
    const named = new Set([
      callers.find((frame) => !ofClient.test(frame.function)) ?? callers.at(-1),
      callers.find(isOwn),
    ]);
    const texts = [...named].flatMap((frame) => (frame === undefined ? [] : frameText(frame)));
    return texts.length === 0 ? [] : texts.join(", called by ");
  });
  return places.length === 0 ? undefined : [...new Set(places)].slice(0, placesMax).join(" or ");
}
