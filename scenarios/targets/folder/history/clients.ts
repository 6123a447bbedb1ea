/*
 * Pairs the calls in the history of a folder with their answers, and numbers their clients. The field `process` is
 * optional, and several processes may use the same value, so it alone does not name a client.
 */

import { JepsenCalls, type JepsenEvent } from "../../../check/jepsen/calls.ts";
import { type EdnValue, EdnValues, nil } from "../../../history/text/edn-values.ts";
import { FormatError } from "../../../history/text/records.ts";
import type { Writer } from "./lines.ts";

/** An event, and what Faultline knows about its line. */
export interface NotedEvent extends JepsenEvent {
  readonly writer: Writer;
  /** Commands that run at the same time share this number. */
  readonly turn: number;
  /** The events of one write share this number. */
  readonly piece: number;
}

/** A call without an answer has an unknown outcome. */
export interface NotedCall {
  readonly client: number;
  readonly request: NotedEvent;
  answer?: NotedEvent;
  /** The call counts as made in this line. It precedes the request if an equal call may have got its answer. */
  fromLine: number;
}

/** The calls of one run. */
export class Clients {
  readonly values = new EdnValues();
  readonly calls: NotedCall[] = [];
  #open: NotedCall[] = [];
  /** For each writer and `process`, the clients without an open call. */
  readonly #idle = new Map<Writer, Map<EdnValue, number[]>>();
  #clients = 0;

  begin(request: NotedEvent): NotedCall {
    // A client makes one call at a time, so it has given up its previous call.
    this.#open = this.#open.filter((call) => !isSameClient(call.request, request));
    const call = { client: this.#idleOf(request).pop() ?? ++this.#clients, request, fromLine: request.line };
    this.calls.push(call);
    this.#open.push(call);
    return call;
  }

  /** Returns undefined for an `info` that belongs to no call, such as one of a nemesis. @throws FormatError */
  end(answer: NotedEvent): NotedCall | undefined {
    const [call, ...others] = this.#candidatesFor(answer);
    if (call === undefined && answer.type === "info") return undefined;
    const remedy = 'give each thread its own "process"';
    if (call === undefined)
      throw new FormatError(
        answer.line,
        `an earlier "invoke" with the same "f" and "process"; append that line before the call, and ${remedy}`,
      );
    if (others.some(({ request }) => request.value !== call.request.value || request.key !== call.request.key))
      throw new FormatError(answer.line, `an answer that fits only one open call; ${remedy}`);
    // Any of the equal calls may have got this answer, so a later answer may belong to the first of them.
    for (const other of others) other.fromLine = Math.min(other.fromLine, call.fromLine);
    call.answer = answer;
    this.#open.splice(this.#open.indexOf(call), 1);
    if (answer.type !== "info") this.#idleOf(call.request).push(call.client);
    return call;
  }

  /** @param needsSessions the check uses the order of each client's calls, so a guessed client could cause a false alarm */
  jepsenCalls(needsSessions: boolean): JepsenCalls {
    const placed = this.calls.flatMap((call) => {
      const { client, request, answer, fromLine } = call;
      const standsAlone = fromLine < request.line || (needsSessions && !hasKnownClient(call));
      const process = standsAlone ? this.#clients + request.line : client;
      const end = answer === undefined ? [] : [{ ...answer, process, place: answer.line }];
      return [{ ...request, process, place: fromLine }, ...end];
    });
    const calls = new JepsenCalls(this.values);
    for (const event of placed.sort((a, b) => a.place - b.place)) calls.add(event);
    return calls;
  }

  /** A script may write each line with another process, so the writer is only a preference. */
  #candidatesFor({ process, f, key, value, writer, turn }: NotedEvent): NotedCall[] {
    const preferences: ((request: NotedEvent) => boolean)[] = [
      (it) => writer !== undefined && (it.writer === writer || (it.writer === undefined && it.turn === turn)),
      (it) => it.turn === turn,
      (it) => it.key === key,
      (it) => this.#fits({ request: it.value, answer: value }),
    ];
    return preferences.reduce(
      (calls, prefers) => {
        const preferred = calls.filter(({ request }) => prefers(request));
        return preferred.length > 0 ? preferred : calls;
      },
      this.#open.filter(({ request }) => request.process === process && request.f === f),
    );
  }

  /** Whether the answer only fills in what the request leaves null. */
  #fits({ request, answer }: { readonly request: EdnValue; readonly answer: EdnValue }): boolean {
    const { values } = this;
    if (request === nil || request === answer) return true;
    if (values.kindOf(request) !== "sequence") return false;
    const items = values.itemsOf(request);
    return (
      values.isTuple(answer, items.length) &&
      items.every((item, at) => this.#fits({ request: item, answer: values.itemOf(answer, at) }))
    );
  }

  #idleOf({ writer, process }: NotedEvent): number[] {
    const ofWriter = this.#idle.get(writer) ?? new Map<EdnValue, number[]>();
    const idle = ofWriter.get(process) ?? [];
    this.#idle.set(writer, ofWriter.set(process, idle));
    return idle;
  }
}

const isSameClient = (a: NotedEvent, b: NotedEvent): boolean =>
  a.writer !== undefined && a.process !== nil && a.writer === b.writer && a.process === b.process;

/** Whether the call names its client, and one known process has written its lines. */
export const hasKnownClient = ({ request, answer = request }: NotedCall): boolean => isSameClient(request, answer);
