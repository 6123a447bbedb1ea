/*
 * Carries whole messages between cores and their clients, as datagrams on the links of the simulated network. The ends
 * are the ids of nodes, and 0 for all clients.
 */

import { assert } from "../../../core/index.ts";
import { RareMessages } from "../../../reports/host/connections/topics.ts";
import type { TraceEvent } from "../../../scenarios/history/trace.ts";
import { anyClient } from "../../../scenarios/plan/faults/messages.ts";
import type { Link, Network } from "../../machine/net/network.ts";
import { combine32 } from "../../machine/random.ts";
import { nsPerMs, nsPerUs, type Timeline } from "../../machine/timeline.ts";
import { copyOf } from "./copy.ts";
import { type Hit, type MessageFaults, millisecondOf, textOf } from "./message-faults.ts";

export const clientEnd = 0;

interface MessageParts {
  readonly timeline: Timeline;
  readonly network: Network;
  /** By end. */
  readonly ips: readonly number[];
  readonly faults: MessageFaults;
  /** The time of the history. */
  readonly nowMs: () => number;
  /** No message may overtake another one on its link. */
  readonly isOrdered: boolean;
  /** A node without a process loses its messages. */
  readonly isDown: (end: number) => boolean;
  /** Only in a recorded run. */
  readonly trace: ((event: Omit<TraceEvent, "position">) => void) | undefined;
}

interface Route {
  readonly from: string;
  readonly to: string;
  /** Undefined from a node to itself. */
  readonly link: Link | undefined;
  readonly fromEnd: number;
  readonly toEnd: number;
  readonly number: number;
  /** The millisecond of the history with the last message, and the number of its messages. */
  lastMs: number;
  inLastMs: number;
  /** The deliveries of an ordered link that wait for their turn. */
  readonly waiting: (() => void)[];
  lastArrivalNs: number;
}

type Deliver<Body> = (body: Body, from: number, to: number) => void;

/** One copy of a message on its way. */
interface Copy<Body> {
  readonly route: Route;
  /** It must not overtake another one. A repetition may. */
  readonly isInTurn: boolean;
  readonly body: Body;
  readonly deliver: Deliver<Body>;
  readonly traceAs: ((kind: "receive" | "lose") => void) | undefined;
}

/** A narrow link counts each message with this size. */
const messageBytes = 200;
const toItselfNs = 10 * nsPerUs;

export class Messages {
  readonly #parts: MessageParts;
  readonly #routes: readonly (readonly Route[])[];
  /** Only those between nodes count. */
  readonly #rare = new RareMessages();
  /** Each function delivers a message that a fault has held back, unless that has happened. */
  readonly #late = new Set<() => void>();
  #traced = 0;
  #hash = 0;

  constructor(parts: MessageParts) {
    const { ips, network } = parts;
    const nameOf = (end: number): string => (end === clientEnd ? anyClient : `n${end}`);
    this.#parts = parts;
    this.#routes = ips.map((fromIp, from) =>
      ips.map((toIp, to) => ({
        from: nameOf(from),
        to: nameOf(to),
        link: from === to ? undefined : network.link({ from: fromIp, to: toIp }),
        fromEnd: from,
        toEnd: to,
        number: from * ips.length + to,
        lastMs: -1,
        inLastMs: 0,
        waiting: [],
        lastArrivalNs: 0,
      })),
    );
    // A cut loses the messages that a clog has held.
    for (const { link, waiting } of parts.isOrdered ? this.#routes.flat() : [])
      link?.watchers.add(() => void (link.isOpen || link.isClogged || waiting.splice(0)));
  }

  /**
   * @param deliver gets each copy that arrives, in an event of its own
   * @param repeat takes the place of the second delivery of a repeated message
   * @returns the number of copies that may arrive
   */
  send<Body>(from: number, to: number, given: Body, deliver: Deliver<Body>, repeat = deliver): number {
    const { timeline, isOrdered, trace } = this.#parts;
    const [route, body] = [this.#routes[from]?.[to], copyOf(given)];
    assert(route !== undefined, "each two ends have a route");
    const { link } = route;
    const isRare = from !== clientEnd && to !== clientEnd && this.#rare.count(typeOf(body));
    const hit = link && this.#hitOf(route, body, isRare);
    const traceAs = trace && this.#tracerOf(route, body);
    if (hit?.fault === "loseMessage") {
      traceAs?.("lose");
      return 0;
    }
    const arrivalsNs = link?.datagramArrivalsNs(timeline.nowNs, messageBytes) ?? [timeline.nowNs + toItselfNs];
    const isSole = arrivalsNs.length === 1 && hit === undefined;
    for (const drawnNs of arrivalsNs) {
      const atNs = isOrdered ? Math.max(drawnNs, route.lastArrivalNs) : drawnNs;
      const arrive = this.#arrivalOf({
        route,
        isInTurn: isOrdered,
        body: isSole ? body : copyOf(body),
        deliver,
        traceAs,
      });
      route.lastArrivalNs = atNs;
      if (hit?.fault === "delayMessage") this.#holdBack(atNs, hit, arrive);
      else timeline.at(atNs, arrive);
      if (hit?.fault === "repeatMessage")
        this.#holdBack(atNs, hit, this.#arrivalOf({ route, isInTurn: false, body, deliver: repeat, traceAs }));
    }
    return arrivalsNs.length * (hit?.fault === "repeatMessage" ? 2 : 1);
  }

  /** The faults are over. A late write must not arrive during the final reads, so the held messages arrive now. */
  endFaults(): void {
    this.#parts.faults.disarm();
    for (const deliver of this.#late) this.#parts.timeline.later(0, deliver);
  }

  #arrivalOf<Body>(copy: Copy<Body>): () => void {
    const { route, isInTurn } = copy;
    const { link } = route;
    if (isInTurn && link !== undefined) return () => this.#arriveInTurn(route, link, () => this.#deliver(copy));
    return () => {
      if (link === undefined || link.isOpen) this.#deliver(copy);
      else link.pass(() => this.#deliver(copy));
    };
  }

  /** A clogged link releases its messages in any order. So the first arrival delivers all that wait, in their order. */
  #arriveInTurn({ waiting }: Route, link: Link, deliver: () => void): void {
    // A cut link loses it.
    if (link.isOpen || link.isClogged) waiting.push(deliver);
    link.pass(() => {
      for (const next of waiting.splice(0)) this.#parts.timeline.later(0, next);
    });
  }

  #deliver<Body>({ route, body, deliver, traceAs }: Copy<Body>): void {
    const { timeline } = this.#parts;
    // Adding a text to the digest for each message would take a twentieth of the run. So each answer adds a hash of them.
    this.#hash = combine32(this.#hash + route.number, timeline.nowNs);
    if (route.to === anyClient) timeline.note(`${route.from} answers after the messages ${this.#hash}`);
    traceAs?.(this.#parts.isDown(route.toEnd) ? "lose" : "receive");
    deliver(body, route.fromEnd, route.toEnd);
  }

  #holdBack(atNs: number, hit: Hit, arrive: () => void): void {
    const deliver = (): void => {
      if (this.#late.delete(deliver)) arrive();
    };
    this.#late.add(deliver);
    this.#parts.timeline.at(atNs + hit.byMs * nsPerMs, deliver);
  }

  #hitOf(route: Route, body: unknown, isRare: boolean): Hit | undefined {
    const { faults, nowMs } = this.#parts;
    const atMs = nowMs();
    const ms = millisecondOf(atMs);
    route.inLastMs = ms === route.lastMs ? route.inLastMs + 1 : 0;
    route.lastMs = ms;
    if (faults.isIdle) return undefined;
    return faults.hitOf({ from: route.from, to: route.to, position: route.inLastMs, isRare, body }, atMs);
  }

  /** Records the sending. Returns a function that records what becomes of the message. */
  #tracerOf({ from, to }: Route, body: unknown) {
    const common = { lane: from, to, text: `${from}→${to} ${textOf(body)}`, message: this.#traced++ };
    const traceAs = (kind: "send" | "receive" | "lose"): void =>
      this.#parts.trace?.({ kind, ...common, isRoutine: true, isOfUser: true });
    traceAs("send");
    return traceAs;
  }
}

/** The type of a message, or the names of its fields if it shows none. This guess only guides faults and reports. */
function typeOf(body: unknown): unknown {
  if (typeof body !== "object" || body === null) return typeof body;
  const fields: { readonly [name: string]: unknown } = body as Record<string, unknown>;
  const type = fields["type"] ?? fields["kind"] ?? fields["tag"] ?? fields[0];
  return typeof type === "string" || typeof type === "number" ? type : Object.keys(body).join();
}
