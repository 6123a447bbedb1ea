/*
 * Reads Faultline's own histories: one HistoryEvent a line (scenarios/history/history.ts). Validates all fields that the checks
 * use, so that a damaged file is reported with its line number instead of being checked.
 */

import { unreachable } from "../../../core/index.ts";
import type { EtcdOperation, HistoryEvent } from "../../history/history.ts";
import type { Fields } from "../../history/text/json-records.ts";
import { FormatError } from "../../history/text/records.ts";
import { upgradedEvent } from "../../history/upgrade.ts";
import { describeValue, isRecord, issueText, type Fields as Shapes } from "../../shape.ts";
import { storeAnswerShapes, storeRequestShapes } from "../../workloads/index.ts";

type Kind = "number" | "whole number" | "string" | "decimal string" | "boolean" | "array" | "object";
/** The name of an optional field ends with "?". */
type Shape = { readonly [field: string]: Kind };

const at: Shape = { atMs: "number" };
const keys: Shape = { key: "string", "rangeEnd?": "string" };
const eventShapes: { readonly [Type in HistoryEvent["type"]]: Shape } = {
  meta: { format: "number", startRevision: "whole number" },
  call: { ...at, id: "number", client: "number", member: "string", operation: "object" },
  return: { ...at, id: "number", client: "number", outcome: "string" },
  watchOpen: { ...at, watch: "number", ...keys, member: "string", "startRevision?": "whole number" },
  watchReply: { ...at, watch: "number", revision: "whole number", events: "array" },
  otherWrites: { ...at, revisions: "array" },
  watchAsk: { ...at, watch: "number" },
  watchEnd: { ...at, watch: "number" },
  fault: { ...at, fault: "string", result: "string", "members?": "array", "losses?": "array", "started?": "array" },
  flag: { ...at, given: "string", "passed?": "string", program: "string" },
  program: { ...at, caller: "string", kind: "string", text: "string" },
  role: { ...at, member: "string", role: "string" },
  life: { ...at, member: "string", event: "string" },
  phase: { ...at, phase: "string" },
  alarms: { ...at, member: "string", alarms: "array" },
  autoCompaction: { ...at, member: "string", revision: "whole number", retention: "object" },
  replica: { ...at, member: "string", revision: "whole number", compactRevision: "number", hash: "number" },
};
const kv: Shape = {
  key: "string",
  value: "string",
  createRevision: "whole number",
  modRevision: "whole number",
  version: "whole number",
  lease: "decimal string",
};
const operationShapes: { readonly [Op in EtcdOperation["op"]]: Shape } = {
  range: { ...keys, "revision?": "whole number", "limit?": "number" },
  put: { key: "string", value: "string", "lease?": "decimal string" },
  deleteRange: keys,
  txn: { compares: "array", success: "array", failure: "array" },
  compact: { revision: "whole number" },
  leaseGrant: { lease: "decimal string", ttlSeconds: "number" },
  leaseRevoke: { lease: "decimal string" },
  leaseKeepAlive: { lease: "decimal string" },
  leaseTimeToLive: { lease: "decimal string" },
  hashKv: { revision: "whole number" },
  look: { at: "string" },
  auth: { change: "string" },
  login: { user: "string" },
  ...Object.fromEntries(Object.keys(storeRequestShapes).map((op) => [op, {}])),
};
const answerShapes: { readonly [Op in EtcdOperation["op"]]: Shape } = {
  range: { kvs: "array", count: "number", more: "boolean" },
  put: {},
  deleteRange: { deleted: "number" },
  txn: { succeeded: "boolean", responses: "array", "isStale?": "boolean" },
  compact: {},
  leaseGrant: { lease: "decimal string", ttlSeconds: "number" },
  leaseRevoke: {},
  leaseKeepAlive: { ttlSeconds: "number" },
  leaseTimeToLive: { ttlSeconds: "number" },
  hashKv: { hash: "number", compactRevision: "number", hashRevision: "number" },
  look: {},
  auth: {},
  login: { token: "string" },
  ...Object.fromEntries(Object.keys(storeAnswerShapes).map((op) => [op, {}])),
};

interface Field {
  readonly name: string;
  readonly kind: Kind;
}
/** A shape in the form that is fastest to test. `what` names the value in errors. */
interface Form {
  readonly what: string;
  readonly needed: readonly Field[];
  readonly optional: readonly Field[];
}
/** The forms of a value by the text in its field `tag`. */
interface Tagged {
  readonly tag: string;
  readonly what: string;
  readonly forms: ReadonlyMap<unknown, Form>;
}

function formOf(what: string, shape: Shape): Form {
  const fieldsOf = (isOptional: boolean): Field[] =>
    Object.entries(shape).flatMap(([name, kind]) =>
      name.endsWith("?") === isOptional ? { name: name.replace("?", ""), kind } : [],
    );
  return { what, needed: fieldsOf(false), optional: fieldsOf(true) };
}

function taggedOf(tag: string, what: string, shapes: { readonly [text: string]: Shape }): Tagged {
  const nameOf = (text: string): string => (what === "an event" ? `a ${text} event` : `${what} ${text}`);
  return {
    tag,
    what,
    forms: new Map(Object.entries(shapes).map(([text, shape]) => [text, formOf(nameOf(text), shape)])),
  };
}

const events = taggedOf("type", "an event", eventShapes);
const operations = taggedOf("op", "an operation", operationShapes);
const answers = taggedOf("op", "an answer", answerShapes);
const watchEvents = taggedOf("type", "a watch event", { put: {}, delete: {} });
const compareResults = taggedOf("result", "a compare", { equal: {}, greater: {}, less: {}, notEqual: {} });
const compares = taggedOf("target", "a compare", {
  version: { ...keys, operand: "number" },
  create: { ...keys, operand: "number" },
  mod: { ...keys, operand: "number" },
  value: { ...keys, operand: "string" },
  lease: { ...keys, operand: "decimal string" },
});
const forms = {
  answered: formOf("an answered return", { revision: "whole number", answer: "object" }),
  kv: formOf("a key-value", kv),
  previous: formOf("a previous key-value", kv),
  alarm: formOf("an alarm", { member: "string", alarm: "string" }),
};

/** Returns the object of one line as an event. @throws FormatError */
export function eventOf(fields: Fields, line: number): HistoryEvent {
  const check: ShapeCheck = new ShapeCheck(line);
  check.tagged(fields, events);
  const type = fields["type"];
  if (type === "meta" && fields["format"] !== 1) throw new FormatError(line, `"format" to be 1`);
  if (type === "call") check.operation(fields["operation"]);
  if (type === "return") check.outcome(fields);
  if (type === "watchReply") check.watchEvents(fields["events"]);
  if (type === "alarms") for (const alarm of list(fields["alarms"])) check.has(alarm, forms.alarm);
  return upgradedEvent(fields as unknown as HistoryEvent);
}

class ShapeCheck {
  readonly #line: number;

  constructor(line: number) {
    this.#line = line;
  }

  has(value: unknown, { what, needed, optional }: Form): asserts value is Fields {
    if (!isRecord(value)) throw new FormatError(this.#line, `${what} to be an object`);
    for (const field of needed) this.#field(value[field.name], field, what);
    for (const field of optional) if (value[field.name] !== undefined) this.#field(value[field.name], field, what);
  }

  tagged(value: unknown, { tag, what, forms }: Tagged): asserts value is Fields {
    if (!isRecord(value)) throw new FormatError(this.#line, `${what} to be an object`);
    const form = forms.get(value[tag]);
    if (form !== undefined) this.has(value, form);
    else {
      const [field, known] = [tag === "type" ? `"${tag}"` : `"${tag}" of ${what}`, [...forms.keys()].join(", ")];
      throw new FormatError(this.#line, `${field} to be one of ${known}, got ${describeValue(value[tag])}`);
    }
  }

  operation(value: unknown): void {
    this.tagged(value, operations);
    this.#ofStore(value, storeRequestShapes, "operation");
    if (value["op"] !== "txn") return;
    for (const inner of list(value["success"])) this.operation(inner);
    for (const inner of list(value["failure"])) this.operation(inner);
    for (const compare of list(value["compares"])) {
      this.tagged(compare, compares);
      this.tagged(compare, compareResults);
    }
  }

  outcome(fields: Fields): void {
    const outcome = fields["outcome"];
    if (outcome === "failed" || outcome === "unknown") return;
    if (outcome !== "ok") throw new FormatError(this.#line, `"outcome" to be ok, failed or unknown`);
    this.has(fields, forms.answered);
    this.#answer(fields["answer"]);
  }

  watchEvents(value: unknown): void {
    for (const event of list(value)) {
      this.tagged(event, watchEvents);
      this.has(event["kv"], forms.kv);
      if (event["prevKv"] !== undefined) this.has(event["prevKv"], forms.previous);
    }
  }

  #answer(value: unknown): void {
    this.tagged(value, answers);
    this.#ofStore(value, storeAnswerShapes, "answer");
    for (const row of list(value["kvs"])) this.has(row, forms.kv);
    for (const row of list(value["prevKvs"])) this.has(row, forms.previous);
    if (value["prevKv"] !== undefined) this.has(value["prevKv"], forms.previous);
    for (const response of list(value["responses"])) this.#answer(response);
  }

  #ofStore(value: Fields, shapes: Shapes, place: string): void {
    const issue = shapes[String(value["op"])]?.(value, place);
    if (issue !== undefined) throw new FormatError(this.#line, `a valid ${value["op"]}; ${issueText(issue)}`);
  }

  #field(value: unknown, { name, kind }: Field, what: string): void {
    if (isOfKind(value, kind)) return;
    throw new FormatError(this.#line, `"${name}" of ${what} to be a ${kind}, got ${describeValue(value)}`);
  }
}

function isOfKind(value: unknown, kind: Kind): boolean {
  switch (kind) {
    case "number":
      return typeof value === "number";
    case "whole number":
      return Number.isSafeInteger(value);
    case "string":
      return typeof value === "string";
    case "decimal string":
      return value === "0" || (typeof value === "string" && /^(?:-?\d{1,20})?$/.test(value));
    case "boolean":
      return typeof value === "boolean";
    case "array":
      return Array.isArray(value);
    case "object":
      return isRecord(value);
    default:
      return unreachable(kind);
  }
}

const noItems: readonly unknown[] = [];
const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : noItems);
