/*
 * Reads the reports of etcd's robustness tests: client-N/operations.json and client-N/watch.json, each a sequence of JSON
 * objects. All times are nanoseconds of one clock, which orders the events of all clients.
 *
 * Source: tests/robustness/report of etcd 3.6 and 3.7.
 */
import type { HistoryEvent, HistoryWatchEvent, WatchOpenEvent } from "../../history/history.ts";
import { unreported } from "../../history/operations.ts";
import { type Fields, type JsonSink, withExactIntegers } from "../../history/text/json-records.ts";
import { isRecord } from "../../shape.ts";
import { foreignAnswer, foreignCall, foreignFailure, foreignMeta } from "./foreign.ts";
import type { ParsedHistory } from "./format.ts";
import { GoStruct } from "./go-json.ts";
import { answerOf, keyValueOf, operationOf, valueIn } from "./robustness-operations.ts";

export const isRobustnessObject = (fields: Fields): boolean => isRecord(fields["Input"] ?? fields["Request"]);

export class RobustnessReport {
  readonly #timed: { readonly ns: number; readonly event: HistoryEvent }[] = [];
  #calls = 0;
  #watches = 0;
  /** Go may leave out a false value. So only a report that has this field somewhere claims that the other puts are updates. */
  #hasIsCreate = false;

  /** Returns the receiver for the operations and watches of one file. @param file names its watches in evidence */
  recordsOf(file: string): JsonSink {
    return (fields, line, text) => {
      const record = new GoStruct(withExactIntegers(fields, text), line);
      if (record.has("Request")) this.#addWatch(record, `${file}:${line}`);
      else this.#addOperation(record.requiring("Input", "Output", "Call", "Return"));
    };
  }

  /** Calls come before other events of the same time, so that they are concurrent. */
  contents(): ParsedHistory {
    const rank = (event: HistoryEvent): number => (event.type === "call" ? 0 : 1);
    const sorted = this.#timed.toSorted((a, b) => a.ns - b.ns || rank(a.event) - rank(b.event));
    const events = sorted.map(({ ns, event }) => Object.assign(event, { atMs: ns / 1e6 }));
    const changes = events.flatMap((event) => (event.type === "watchReply" ? event.events : []));
    const others = changes.filter(({ type, kv }) => type === "put" && kv.createRevision === unreported);
    if (this.#hasIsCreate) for (const put of others) Object.assign(put, { isUpdate: true });
    const lacks =
      this.#hasIsCreate || others.length === 0 ? [] : ["IsCreate in watch events: a put may be a create or an update"];
    return { type: "events", events: [foreignMeta("etcd", 1), ...events], lacks };
  }

  #addOperation(record: GoStruct): void {
    const operation = operationOf(record.struct("Input"));
    if (operation === undefined) return;
    const [id, client, output] = [++this.#calls, record.number("ClientId"), record.struct("Output")];
    const [callNs, returnNs] = [record.number("Call"), record.number("Return")];
    this.#at(callNs, foreignCall(id, client, operation));
    const [refusal, error] = [output.bytes("ClientError"), output.bytes("Error")];
    const answer = refusal !== "" || error !== "" || output.flag("Persisted") ? undefined : answerOf(operation, output);
    if (answer === undefined) {
      const outcome = refusal === "" ? "unknown" : "failed";
      this.#at(Math.max(callNs, returnNs), foreignFailure(id, client, outcome, refusal + error));
      return;
    }
    if (returnNs < callNs) record.refuse("Return", `at least "Call" (${callNs})`);
    this.#at(returnNs, foreignAnswer(id, client, answer, output.requiring("Revision").number("Revision")));
  }

  /** The creation of a watch is not recorded. One without a start revision is checked from its first response on. */
  #addWatch(record: GoStruct, member: string): void {
    const request = record.struct("Request");
    const responses = record.list("Responses").filter((response) => response.bytes("Error") === "");
    for (const response of responses) response.requiring("Time", "Revision");
    const [first] = responses;
    if (first === undefined) return;
    const watch = ++this.#watches;
    const firstRevision = first.list("Events")[0]?.number("Revision") ?? first.number("Revision") + 1;
    this.#at(first.number("Time"), {
      type: "watchOpen",
      watch,
      client: -watch,
      atMs: 0,
      member,
      ...rangeOf(request),
      startRevision: request.number("Revision") || firstRevision,
      prevKv: request.flag("WithPrevKV"),
      noPut: false,
      noDelete: false,
      progressNotify: request.flag("WithProgressNotify"),
    });
    for (const response of responses) {
      this.#hasIsCreate ||= response.list("Events").some((event) => event.has("IsCreate"));
      this.#at(response.number("Time"), {
        type: "watchReply",
        watch,
        atMs: 0,
        revision: response.number("Revision"),
        created: false,
        canceled: false,
        compactRevision: 0,
        progress: response.flag("IsProgressNotify"),
        events: response.list("Events").map(watchEventOf),
      });
    }
  }

  #at(ns: number, event: HistoryEvent): void {
    this.#timed.push({ ns, event });
  }
}

function rangeOf(request: GoStruct): Pick<WatchOpenEvent, "key" | "rangeEnd"> {
  const key = request.bytes("Key");
  if (!request.flag("WithPrefix")) return { key };
  if (key === "") return { key: "\0", rangeEnd: "\0" };
  // The key is UTF-8, so its last byte is below 0xff.
  return { key, rangeEnd: key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) + 1) };
}

function watchEventOf(event: GoStruct): HistoryWatchEvent {
  event.requiring("Key", "Revision");
  const [type, key, modRevision] = [event.bytes("Type"), event.bytes("Key"), event.number("Revision")];
  if (type !== "put-operation" && type !== "delete-operation")
    event.refuse("Type", "put-operation or delete-operation");
  const createRevision = event.flag("IsCreate") ? modRevision : unreported;
  return {
    type: type === "put-operation" ? "put" : "delete",
    kv: { key, value: valueIn(event), createRevision, modRevision, version: unreported, lease: "" },
    ...(event.has("PrevValue") ? { prevKv: keyValueOf(key, event.struct("PrevValue")) } : {}),
  };
}
