/*
 * Reads histories of Jepsen. Three kinds of workload can be checked: registers with read, write and cas, which are nil at
 * the start; texts with get, put and append; and sets with add and read. Texts and sets are empty at the start. Each kind
 * can have many keys: in `:key`, or as `[key value]` of jepsen.independent.
 *
 * `:fail` means that the operation did not happen, whatever the reason was. So a failed cas says nothing about the value.
 * After `:info`, or without a return, the outcome is unknown.
 */
import { never } from "../../history/operations.ts";
import type { IndependentKeys } from "../order/search/independent-keys.ts";
import { anyValue, type Condition, type KeyOperation, type KeyValue, noChange } from "../order/search/key-operation.ts";
import { valueText } from "../order/search/one-key.ts";
import { type EdnValue, ednText } from "./edn.ts";
import { FormatError, type ParsedHistory, shorten, UnsupportedHistory } from "./format.ts";
import { callsOf, clientEventsOf, isNil, type JepsenEvent } from "./jepsen-events.ts";
import { setsOf } from "./jepsen-sets.ts";

/** @throws FormatError or UnsupportedHistory */
export function parseJepsen(text: string): ParsedHistory {
  const events = clientEventsOf(text);
  const kind = workloadOf(events);
  const calls = callsOf(events);
  const open = calls.filter(({ end }) => end === undefined).length;
  if (kind === "set") return { type: "sets", sets: setsOf(calls), calls: calls.length, open };
  const operations = calls
    .filter(({ end }) => end?.type !== "fail")
    .map(({ call, end }) =>
      end?.type === "ok" ? recorded(call, end, kind, end.position) : recorded(call, call, kind, never),
    )
    .filter(hasEffectOrAnswer);
  return { type: "keys", keys: { initial: kind === "text" ? "" : undefined, calls: calls.length, operations }, open };
}

type Recorded = IndependentKeys["operations"][number];

const hasEffectOrAnswer = ({ ret, change }: Recorded): boolean => ret !== never || change.type !== "none";

/** @param last the return of the call, or the call itself while the outcome is unknown */
function recorded(call: JepsenEvent, last: JepsenEvent, kind: Workload, ret: number): Recorded {
  const { before, change, text } = effectOf(call, last, kind);
  return { id: call.line, key: keyText(call), call: call.position, ret, before, change, text };
}

type Workload = "register" | "text" | "set";
const workloads: readonly { readonly kind: Workload; readonly names: readonly string[] }[] = [
  { kind: "register", names: ["read", "write", "cas"] },
  { kind: "text", names: ["get", "put", "append"] },
  { kind: "set", names: ["read", "add"] },
];
const workloadWith = ({ f }: JepsenEvent) => workloads.find(({ names }) => names.includes(f));

function workloadOf(events: readonly JepsenEvent[]): Workload {
  // Both registers and sets have reads.
  const first = events.find(({ f }) => f !== "read") ?? events[0];
  if (first === undefined) throw new FormatError(1, "at least one operation of a client");
  const workload = workloadWith(first);
  if (workload === undefined) throw unsupported(first);
  const other = events.find(({ f }) => !workload.names.includes(f));
  if (other === undefined) return workload.kind;
  if (workloadWith(other) === undefined) throw unsupported(other);
  const [earlier, later] = first.position < other.position ? [first, other] : [other, first];
  throw new FormatError(
    later.line,
    `the same kind of operations as :${earlier.f} in line ${earlier.line}, got :${later.f}`,
  );
}

const otherWorkloads: { readonly [f: string]: string } = {
  enqueue: "a queue",
  dequeue: "a queue",
  drain: "a queue",
  acquire: "a lock",
  release: "a lock",
  transfer: "bank accounts",
  generate: "unique ids",
};

function unsupported({ f, line, value }: JepsenEvent): UnsupportedHistory {
  const supported =
    "faultline checks registers (:read, :write, :cas), sets (:add, :read) and texts (:get, :put, :append)";
  if (f !== "txn")
    return new UnsupportedHistory(`${otherWorkloads[f] ?? "operations"} (:${f} in line ${line})`, supported);
  const name = /\[[:"]append\b/.test(ednText(value)) ? "list-append" : "rw-register";
  return new UnsupportedHistory(
    `transactions of Elle's ${name} workload`,
    `${supported}; check this history with Elle`,
  );
}

const keyText = ({ key }: JepsenEvent): string => (key === undefined ? "the register" : ednText(key));

/** Returns the effect of a call, as {@link recorded}. */
function effectOf(
  call: JepsenEvent,
  last: JepsenEvent,
  kind: Workload,
): Pick<KeyOperation, "before" | "change"> & { readonly text: string } {
  const read = kind === "text" ? textOf : registerValue;
  const named = (text: string): string => `${call.f} ${text} (line ${call.line})`;
  // A client may fill in the value that it wrote only when it returns.
  const { value, line } = isNil(last.value) ? call : last;
  switch (call.f) {
    case "read":
    case "get": {
      const found = read(last.value, last.line);
      const before: Condition = last === call ? anyValue : { type: "is", value: found };
      return {
        before,
        change: noChange,
        text: named(`→ ${kind === "text" ? valueText(found) : shorten(found ?? "nil")}`),
      };
    }
    case "cas": {
      const [from, to] = value.type === "list" ? value.items : [];
      if (from === undefined || to === undefined)
        throw new FormatError(line, `"[from to]", got ${shorten(ednText(value))}`);
      const before = { type: "is", value: registerValue(from) } as const;
      return { before, change: { type: "set", value: registerValue(to) }, text: named(shorten(ednText(value))) };
    }
    case "append":
      return {
        before: anyValue,
        change: { type: "append", value: textOf(value, line) },
        text: named(shorten(ednText(value))),
      };
    default:
      // Writes and puts; other names were refused before.
      return {
        before: anyValue,
        change: { type: "set", value: read(value, line) },
        text: named(shorten(ednText(value))),
      };
  }
}

const registerValue = (value: EdnValue): KeyValue => (isNil(value) ? undefined : ednText(value));

/** An absent text is the empty text. */
function textOf(value: EdnValue, line: number): string {
  if (isNil(value)) return "";
  if (value.type !== "string") throw new FormatError(line, `a string, got ${shorten(ednText(value))}`);
  return value.text;
}
