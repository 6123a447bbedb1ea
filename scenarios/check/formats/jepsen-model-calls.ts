/*
 * Converts the calls of a Jepsen history to those of a user's model, whose inputs and outputs are JSON.
 */

import { unreachable } from "../../../core/index.ts";
import type { HistoryEvent } from "../../history/history.ts";
import { type EdnValue, type EdnValues, nil } from "../../history/text/edn-values.ts";
import type { JepsenCalls } from "../jepsen/calls.ts";
import { foreignAnswer, foreignCall, foreignFailure, foreignMeta, inOwnTimes, type TimedEvent } from "./foreign.ts";

/** Times are the numbers of the events. @throws FormatError for a number that JSON would change */
export function modelEventsOf(calls: JepsenCalls): HistoryEvent[] {
  const events = calls.nemesis.map(
    ({ position, text }): TimedEvent => ({
      time: position + 1,
      event: { type: "fault", atMs: 0, fault: "nemesis", members: [], result: "done", detail: text },
    }),
  );
  const named = new Map<EdnValue, number>();
  for (let index = 0; index < calls.length; index++) {
    const jsonOfCall = (value: EdnValue): unknown =>
      jsonOf(calls.values, value, (number) => {
        throw calls.wrongValue(index, number, "finite numbers below 2^53; write another number as a string");
      });
    const id = calls.id(index);
    const process = calls.process(index);
    if (process < 0 && !named.has(process)) named.set(process, named.size);
    const client = named.get(process) ?? process;
    const key = calls.key(index) === nil ? "" : nameOf(jsonOfCall(calls.key(index)));
    const input = jsonOfCall(calls.request(index));
    const time = calls.call(index) + 1;
    const name = calls.name(index);
    events.push({ time, event: foreignCall(id, client, { op: "invoke", name, key, input, writes: true }) });
    if (calls.outcome(index) === "fail") events.push({ time, event: foreignFailure(id, client, "failed", "fail") });
    if (calls.outcome(index) !== "ok") continue;
    const output = jsonOfCall(calls.answer(index));
    const event = foreignAnswer(id, client, { op: "invoke", output, writes: true });
    events.push({ time: calls.ret(index) + 1, event });
  }
  return inOwnTimes(foreignMeta("calls", 1), events);
}

const nameOf = (json: unknown): string => (typeof json === "string" ? json : JSON.stringify(json));

function jsonOf(values: EdnValues, value: EdnValue, refuse: (number: EdnValue) => never): unknown {
  const kind = values.kindOf(value);
  const items = Array.from(values.itemsOf(value), (item) => jsonOf(values, item, refuse));
  switch (kind) {
    case "nil":
      return null;
    case "string":
      return values.stringOf(value);
    case "atom": {
      const text = values.text(value);
      if (text === "true" || text === "false") return text === "true";
      if (!/^(?:##|-?\d[^/]*$)/.test(text)) return text.replace(/^:/, "");
      const number = Number.parseFloat(text);
      return Math.abs(number) <= Number.MAX_SAFE_INTEGER ? number : refuse(value);
    }
    case "sequence":
    case "set":
      return items;
    case "map":
      return Object.fromEntries(items.flatMap((item, at) => (at % 2 === 0 ? [[nameOf(item), items[at + 1]]] : [])));
    case "tagged":
      return items[1];
    default:
      return unreachable(kind);
  }
}
