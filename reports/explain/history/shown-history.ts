/*
 * A history as a page shows it: requests and answers are text. Histories of other systems, whose operations etcd does not
 * have, can take this form too. Those texts are made on demand, because a page shows only a part of a large history.
 */

import type {
  CallEvent,
  HistoryEvent,
  ProgramEvent,
  ReturnEvent,
  WatchOpenEvent,
  WatchReplyEvent,
} from "../../../scenarios/history/history.ts";
import { operationText, returnText } from "../../../scenarios/history/operation-text.ts";
import { type Mask, withMask } from "../../../scenarios/secrets/mask.ts";
import { quoteValue } from "../../../scenarios/workloads/texts.ts";
import { withCredibleTerms } from "./polled-roles.ts";

export interface ShownCall extends Pick<CallEvent, "type" | "id" | "client" | "atMs" | "member"> {
  readonly caller?: string | undefined;
  /** The kind of call, for example "put". */
  readonly kind: string;
  readonly request: () => string;
  /** What the history's tool calls a client. Default: "client". */
  readonly noun?: string;
}
export interface ShownReturn extends Pick<ReturnEvent, "type" | "id" | "atMs" | "outcome"> {
  readonly answeredBy?: string | undefined;
  readonly answer: () => string;
  readonly revision?: number | undefined;
}
export type ShownEvent = Exclude<HistoryEvent, CallEvent | ReturnEvent> | ShownCall | ShownReturn;

/** Each event keeps its position. @param mask for a history that may have secrets */
export function shownHistoryOf(history: readonly HistoryEvent[], mask?: Mask): ShownEvent[] {
  const hide: Mask = mask ?? ((text) => text);
  const shownCall = ({ type, id, client, atMs, member, caller, operation }: CallEvent): ShownCall => {
    const kind = operation.op === "invoke" ? operation.name : operation.op;
    const request = () => hide(operationText(operation));
    return { type, id, client, atMs, member: hide(member), caller: caller && hide(caller), kind, request };
  };
  const shownReturn = (event: ReturnEvent): ShownReturn => {
    const { type, id, atMs, outcome, answeredBy } = event;
    const revision = event.outcome === "ok" ? event.revision : undefined;
    const answer = () => hide(returnText(event));
    return { type, id, atMs, outcome, answeredBy: answeredBy && hide(answeredBy), revision, answer };
  };
  return withCredibleTerms(history).map((event) => {
    if (event.type === "call") return shownCall(event);
    if (event.type === "return") return shownReturn(event);
    return mask === undefined ? event : withMask(event, mask, []);
  });
}

/** The names of lanes. A program names its own clients. */
export const callerOf = ({ caller, client, noun = "client" }: ShownCall): string => caller ?? `${noun} ${client}`;
export const watcherOf = ({ caller, client }: WatchOpenEvent): string => caller ?? `watcher ${client}`;
/** The lane of all members in a history that does not say which one answered. */
export const storeLane = "store";

const eventsShownMax = 4;

export function watchReplyText({ canceled, created, compactRevision, revision, events }: WatchReplyEvent): string {
  if (canceled) return `canceled${compactRevision > 0 ? `: compacted at revision ${compactRevision}` : ""}`;
  if (created) return `created at revision ${revision}`;
  if (events.length === 0) return `progress: up to revision ${revision}`;
  const shown = events
    .slice(0, eventsShownMax)
    .map(({ type, kv }) =>
      type === "put"
        ? `put ${quoteValue(kv.key, 32)} = ${quoteValue(kv.value, 32)} @${kv.modRevision}`
        : `delete ${quoteValue(kv.key, 32)} @${kv.modRevision}`,
    );
  const more = events.length - shown.length;
  return `${shown.join(", ")}${more > 0 ? `, … ${more} more` : ""}`;
}

/**
 * Puts a remark of the simulator into plain words. The user of `faultline test` knows no drivers. The recorded text cannot
 * change, because it enters digests.
 */
export const rewordedLog = (text: string): string =>
  text
    .replace(/(?<=all points|point \d+) of the drivers(?= are over$|: about to )/, " of the test")
    .replace(/all points of the (test|recovery) are over$/, "the fault comes after the last step of the $1");

/** An event of a program's process: its own words, or the change of its state. */
export const programText = ({ kind, text }: ProgramEvent): string =>
  kind === "log" || kind === "output" ? rewordedLog(text) : `process ${kind}${text === "" ? "" : `: ${text}`}`;
