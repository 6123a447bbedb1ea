/*
 * Records what the history of a run lacks: the messages between the nodes, and their logs. It only
 * listens, so the run stays the same.
 */
import type { HistoryEvent } from "../../scenarios/history/history.ts";
import type { TraceEvent } from "../../scenarios/history/trace.ts";
import type { Tap } from "../machine/net/network.ts";

/** One write to a connection. `end` counts the bytes of its direction up to its last one. */
export interface Write {
  readonly direction: "request" | "response";
  readonly bytes: Uint8Array;
  readonly end: number;
  readonly atMs: number;
  readonly hasArrived: boolean;
}

/** Finds the messages in the writes of one connection. `end` counts the bytes of its direction up to the last one. */
export type Decoder = (
  writes: { readonly [Name in "request" | "response"]: readonly Uint8Array[] },
  inOrder?: readonly Write[],
) => Iterable<{
  readonly direction: "request" | "response";
  readonly end: number;
  readonly label: string;
  readonly isRoutine: boolean;
  /** Default: `label`. */
  readonly text?: string;
  readonly checksum?: number;
  /** As in `TraceEvent`. */
  readonly isOfUser?: boolean;
  /** It answers the previous message. */
  readonly isAnswer?: boolean;
}>;

type Place = Required<Pick<TraceEvent, "position" | "atMs" | "historyLength">> & Pick<TraceEvent, "sinceStartMs">;

/** One direction of a connection. Each mark says when its bytes up to `end` were sent, or had arrived. */
class Direction implements Tap {
  readonly parts: Uint8Array[] = [];
  readonly sentMarks: { readonly end: number; readonly place: Place }[] = [];
  readonly arrivedMarks: Direction["sentMarks"] = [];
  readonly #placeNow: () => Place;
  readonly #takes: (count: number) => boolean;

  constructor(placeNow: () => Place, takes: (count: number) => boolean) {
    this.#takes = takes;
    this.#placeNow = placeNow;
  }

  sent(bytes: Uint8Array): void {
    if (!this.#takes(bytes.length)) return;
    this.parts.push(bytes);
    this.#mark(this.sentMarks, bytes.length);
  }

  arrived(count: number): void {
    if (this.#takes(0)) this.#mark(this.arrivedMarks, count);
  }

  writesAs(direction: Write["direction"]): (Write & Place)[] {
    const arrivedBytes = this.arrivedMarks.at(-1)?.end ?? 0;
    return this.parts.flatMap((bytes, at) => {
      const mark = this.sentMarks[at];
      return mark ? { ...mark.place, direction, bytes, end: mark.end, hasArrived: mark.end <= arrivedBytes } : [];
    });
  }

  #mark(marks: Direction["sentMarks"], count: number): void {
    marks.push({ end: (marks.at(-1)?.end ?? 0) + count, place: this.#placeNow() });
  }
}

/** Returns the place of the first mark that covers so many bytes. The lengths must ascend from call to call. */
function placesOf(marks: Direction["sentMarks"]): (end: number) => Place | undefined {
  let next = 0;
  return (end) => {
    while ((marks[next]?.end ?? end) < end) next++;
    return marks[next]?.place;
  };
}

interface Connection {
  readonly client: string;
  readonly server: string;
  readonly decode: Decoder;
  readonly request: Direction;
  readonly response: Direction;
}

/** The memory that a write needs beside its bytes. */
const writeOverheadBytes = 500;

export class TraceRecorder {
  readonly #bytesMax: number;
  readonly #now: () => Omit<Place, "position">;
  readonly #connections: Connection[] = [];
  readonly #notes: TraceEvent[] = [];
  #positions = 0;
  #bytes = 0;

  constructor(now: () => Omit<Place, "position">, bytesMax = Infinity) {
    this.#now = now;
    this.#bytesMax = bytesMax;
  }

  /** A trace with a bound only serves a comparison with later runs. */
  get isForResult(): boolean {
    return this.#bytesMax === Infinity;
  }

  /** False if it lacks the messages beyond `bytesMax`. */
  get isComplete(): boolean {
    return this.#bytes <= this.#bytesMax;
  }

  /** Observes a new connection. */
  tapsOf(ends: Pick<Connection, "client" | "server" | "decode">): Connection {
    const [request, response] = [
      new Direction(this.#placeNow, this.#takes),
      new Direction(this.#placeNow, this.#takes),
    ];
    const connection = { ...ends, request, response };
    this.#connections.push(connection);
    return connection;
  }

  note(event: Pick<TraceEvent, "lane" | "text" | "label" | "isRoutine" | "isLog">): void {
    this.#notes.push({ ...this.#placeNow(), kind: "note", ...event });
  }

  add(event: Omit<TraceEvent, "position">): void {
    this.#notes.push({ ...this.#placeNow(), ...event });
  }

  /** Adds `answeredBy`. A client takes no simulated time, so a call ends at the moment at which its answer arrives. */
  withAnsweringNodes(history: readonly HistoryEvent[]): HistoryEvent[] {
    const called = new Map(history.flatMap((it) => (it.type === "call" ? [[it.id, it.member] as const] : [])));
    const nodes = history.find((event) => event.type === "meta")?.members ?? [];
    const senders = new Map<number, Set<string>>();
    for (const { server, response } of this.#connections.filter(({ client }) => !nodes.includes(client)))
      for (const { place } of response.arrivedMarks)
        senders.set(place.atMs, (senders.get(place.atMs) ?? new Set<string>()).add(server));
    return history.map((event) => {
      if (event.type !== "return" || event.outcome !== "ok") return event;
      const [answeredBy, other] = senders.get(event.atMs) ?? [];
      const hasTurned = answeredBy !== undefined && other === undefined && answeredBy !== called.get(event.id);
      return hasTurned ? { ...event, answeredBy } : event;
    });
  }

  /** In the order in which they happened. A message that never arrived has only its `send`. */
  get events(): TraceEvent[] {
    const events = [...this.#notes];
    for (const connection of this.#connections) addMessages(events, connection);
    events.sort((a, b) => a.position - b.position);
    // The start of the cluster comes before the history, and explains nothing.
    return events.map((event) => (event.historyLength === 0 ? { ...event, isRoutine: true } : event));
  }

  readonly #takes = (count: number): boolean => {
    this.#bytes += count + writeOverheadBytes;
    return this.isComplete;
  };

  readonly #placeNow = (): Place => ({ position: this.#positions++, ...this.#now() });
}

function addMessages(events: TraceEvent[], { client, server, decode, request, response }: Connection): void {
  const sideOf = (lane: string, to: string, { sentMarks, arrivedMarks }: Direction) => ({
    lane,
    to,
    sentAt: placesOf(sentMarks),
    arrivedAt: placesOf(arrivedMarks),
  });
  const sides = { request: sideOf(client, server, request), response: sideOf(server, client, response) };
  const inOrder = [...request.writesAs("request"), ...response.writesAs("response")].sort(
    (a, b) => a.position - b.position,
  );
  // Only a datagram can arrive twice. It has a connection of its own.
  const repeats = request.arrivedMarks.flatMap(({ end, place }) =>
    end > (request.sentMarks.at(-1)?.end ?? 0) ? place : [],
  );
  let previous = 0;
  for (const found of decode({ request: request.parts, response: response.parts }, inOrder)) {
    const { lane, to, sentAt, arrivedAt } = sides[found.direction];
    const { label, text = label, checksum, isAnswer } = found;
    const routine = found.isRoutine ? ({ isRoutine: true } as const) : {};
    const details = { ...(checksum !== undefined && { checksum }), ...(isAnswer && { answers: previous }) };
    previous = events.length;
    const words = found.isOfUser ? ({ isOfUser: true } as const) : { label };
    const common = { lane, to, ...words, text: `${lane}→${to} ${text}`, message: previous, ...routine, ...details };
    const [sent, arrived] = [sentAt(found.end), arrivedAt(found.end)];
    if (sent !== undefined) events.push({ ...sent, kind: "send", ...common });
    if (arrived !== undefined) events.push({ ...arrived, kind: "receive", ...common });
    for (const again of found.isOfUser ? repeats : []) events.push({ ...again, kind: "receive", ...common });
  }
}
