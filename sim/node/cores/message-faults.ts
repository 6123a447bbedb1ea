/*
 * Decides which messages the faults of a plan hit. A fault with a duration hits many. Each hit is remembered as a fault
 * of one message, so that shrinking can keep the few that a failure needs.
 */

import { inspect } from "node:util";
import { type Random, unreachable } from "../../../core/index.ts";
import { masked } from "../../../reports/host/secrets.ts";
import { withShortWords } from "../../../scenarios/history/message-text.ts";
import type { MessageFault, PlannedFault } from "../../../scenarios/plan/faults/faults.ts";
import { anyClient, anyNode, fitsEnd } from "../../../scenarios/plan/faults/messages.ts";
import { upTo } from "../../../scenarios/random-values.ts";
import { type FaultResult, skipped } from "../../../scenarios/run/faults/fault-effect.ts";

/** What the faults see of a message. Its ends are names of nodes, or `anyClient`. */
export interface Sighting {
  readonly from: string;
  readonly to: string;
  /** The number of earlier messages between these ends in the same millisecond of the history. */
  readonly position: number;
  readonly isRare: boolean;
  readonly body: unknown;
}

export interface Hit {
  readonly fault: MessageFault["fault"];
  readonly byMs: number;
}

/** A fault that waits for messages. Each message checks these fields, so they are copied into objects of one shape. */
interface Armed extends Required<Pick<MessageFault, "from" | "to" | "percent" | "onlyRare">> {
  readonly fault: MessageFault;
  /** A message at this very time may come before or after the fault, so the fault never hits it. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly random: Random;
  /** Undefined once it has its result. */
  report: ((result: FaultResult) => void) | undefined;
  toSkip: number;
}

/** The last whole millisecond before that time. A fault at that millisecond can hit a message of that time. */
export const millisecondOf = (atMs: number): number => Math.ceil(atMs) - 1;

export class MessageFaults {
  /** In their order. */
  readonly hits: PlannedFault[] = [];
  readonly #streamOf: (name: string) => Random;
  readonly #nowMs: () => number;
  #armed: Armed[] = [];

  /** @param nowMs the time of the history */
  constructor(streamOf: (name: string) => Random, nowMs: () => number) {
    this.#streamOf = streamOf;
    this.#nowMs = nowMs;
  }

  get isIdle(): boolean {
    return this.#armed.length === 0;
  }

  /** @param report gets the result at the first hit, or when the fault ends without one */
  arm(fault: MessageFault, report: (result: FaultResult) => void): void {
    const nowMs = this.#nowMs();
    const random = this.#streamOf(`${fault.fault}/${fault.from}/${fault.to}/${fault.onlyRare}`);
    const { from, to, percent = 100, onlyRare = false, forMs = Infinity, skip: toSkip = 0 } = fault;
    this.#armed.push({
      fault,
      from,
      to,
      percent,
      onlyRare,
      fromMs: nowMs,
      untilMs: nowMs + forMs,
      random,
      report,
      toSkip,
    });
  }

  /** Ends all faults. */
  disarm(): void {
    for (const armed of this.#armed.splice(0)) endIdle(armed);
  }

  /** A message meets at most one fault. */
  hitOf(message: Sighting, nowMs: number): Hit | undefined {
    let found: Armed | undefined;
    for (const armed of this.#armed) {
      if (nowMs > armed.untilMs) this.#end(armed);
      else if (
        nowMs > armed.fromMs &&
        fitsEnd(armed.from, message.from) &&
        fitsEnd(armed.to, message.to) &&
        (message.isRare || !armed.onlyRare)
      ) {
        const isDue = armed.toSkip-- <= 0 && (armed.percent === 100 || armed.random.below(100) < armed.percent);
        if (isDue) found ??= armed;
      }
    }
    return found && this.#hit(found, message, nowMs);
  }

  #hit(armed: Armed, message: Sighting, nowMs: number): Hit {
    const { fault } = armed;
    const { from, to, position } = message;
    const isSingle = fault.forMs === undefined;
    const byMs = "byMs" in fault ? (isSingle ? fault.byMs : upTo(armed.random, fault.byMs)) : 0;
    const ends = { from, to, ...(position > 0 && { skip: position }) };
    const single =
      fault.fault === "loseMessage" ? { fault: fault.fault, ...ends } : { fault: fault.fault, ...ends, byMs };
    this.hits.push({ atMs: millisecondOf(nowMs), fault: single });
    armed.report?.({
      members: [from, to].filter((end) => end !== anyClient),
      detail: isSingle ? `${subjectOf(message)} ${fateOf(single)}` : seriesText(fault),
    });
    armed.report = undefined;
    if (isSingle) this.#end(armed);
    return { fault: fault.fault, byMs };
  }

  #end(armed: Armed): void {
    this.#armed = this.#armed.filter((other) => other !== armed);
    endIdle(armed);
  }
}

const endIdle = ({ report }: Armed): void => report?.(skipped("it met no message"));

const shown = { breakLength: Infinity, compact: true, depth: 6, maxArrayLength: 8, maxStringLength: null } as const;
/** A secret that is cut off would escape its mask, so long strings are shortened last. */
export const textOf = (body: unknown): string => withShortWords(masked(inspect(body, shown)));

function subjectOf({ from, to, body }: Sighting): string {
  const text = textOf(body);
  if (from === anyClient) return `the request ${text} to ${to}`;
  return to === anyClient ? `the answer ${text} of ${from}` : `the message ${text} from ${from} to ${to}`;
}

function fateOf(fault: MessageFault, bound = ""): string {
  switch (fault.fault) {
    case "loseMessage":
      return "is lost";
    case "delayMessage":
      return `arrives ${bound}${fault.byMs} ms late`;
    case "repeatMessage":
      return `arrives again ${bound}${fault.byMs} ms later`;
    default:
      return unreachable(fault);
  }
}

function seriesText(fault: MessageFault): string {
  const { from, to, forMs, percent = 100, onlyRare } = fault;
  const noun = from === anyClient ? "request" : to === anyClient ? "answer" : onlyRare ? "rare message" : "message";
  const ends = [
    ["from", from],
    ["to", to],
  ].flatMap(([word, end]) => (end === anyNode || end === anyClient ? [] : ` ${word} ${end}`));
  const chance = percent < 100 ? `, with a chance of ${percent} %` : "";
  return `for ${forMs} ms, each ${noun}${ends.join("")} ${fateOf(fault, "up to ")}${chance}`;
}
