/*
 * The calls of a Jepsen history as the events that a page shows. The calls without a `:node` share one lane.
 */
import type { DescribedCall, JepsenCalls } from "../../../scenarios/check/jepsen/calls.ts";
import type { Mask } from "../../../scenarios/secrets/mask.ts";
import { type ShownEvent, storeLane } from "./shown-history.ts";

const outcomes = { ok: "ok", fail: "failed", info: "unknown" } as const;

/** A history without times gets one millisecond for each event. @param mask see `shownHistoryOf` */
export function shownEventsOfJepsen(
  calls: JepsenCalls,
  mask: Mask = (text) => text,
  isShown = (_id: number) => true,
): ShownEvent[] {
  const clients = new Map<string, number>();
  const placed = calls.nemesis.map(({ position, atMs = position, text }): Placed => {
    return [position, { type: "fault", atMs, fault: "nemesis", members: [], result: "done", detail: mask(text) }];
  });
  for (let index = 0; index < calls.length; index++) {
    if (!isShown(calls.id(index))) continue;
    const call = calls.at(index);
    const client = clients.get(call.process) ?? clients.size + 1;
    clients.set(call.process, client);
    placed.push(...eventsOf(call, client, mask));
  }
  return placed.sort(([a], [b]) => a - b).map(([, event]) => event);
}

/** For a history without times: each event has its own number instead. Undefined if it has times. */
export function eventNumbersOf(calls: JepsenCalls): number[] | undefined {
  if (calls.length > 0 && calls.at(0).callMs !== undefined) return undefined;
  let last = calls.nemesis.at(-1)?.position ?? 0;
  for (let index = 0; index < calls.length; index++) {
    const { call, ret = call, outcome } = calls.at(index);
    last = Math.max(last, outcome === "open" ? call : ret);
  }
  return Array.from({ length: last + 1 }, (_, position) => position + 1);
}

type Placed = readonly [position: number, event: ShownEvent];

function eventsOf(
  { id, process, f, node, key, request, answer, outcome, call, ret, callMs, retMs }: DescribedCall,
  client: number,
  mask: Mask,
): Placed[] {
  // The timeline gives the lane of a crashed process to the next one, unless it has a name instead of a number.
  const caller = /^\d+$/.test(process)
    ? { client: Number(process) }
    : { client: -client, caller: mask(`process ${process}`) };
  const text = (): string => {
    const [value, name] = [request(), key()];
    return mask(`${f}${value === "nil" ? "" : ` ${value}`}${name === undefined ? "" : ` on key ${name}`}`);
  };
  const called: Placed = [
    call,
    {
      type: "call",
      id,
      ...caller,
      noun: "process",
      member: node === undefined ? storeLane : mask(node),
      atMs: callMs ?? call,
      kind: f,
      request: text,
    },
  ];
  if (ret === undefined || outcome === "open") return [called];
  const shown = outcomes[outcome];
  // The answer to a write repeats its request.
  const isEcho = (): boolean => f !== "read" && answer() !== "nil" && answer() === request();
  const answerText = (): string => (outcome === "ok" && !isEcho() ? mask(answer()) : shown);
  return [called, [ret, { type: "return", id, atMs: retMs ?? ret, outcome: shown, answer: answerText }]];
}
