/*
 * The calls of an operator session: one at a time, each to one member. A session moves on to the next member after a
 * refusal or when no answer comes, because a member may be cut off from the others.
 */

import type { Answer, Reply, Request } from "../../../core/index.ts";
import { refusals, unreachable } from "../../../core/index.ts";

/** The result of a call: the reply of a simulated member, or what a gRPC client reports. */
export type OperatorResult =
  | { readonly type: "reply"; readonly reply: Reply }
  | { readonly type: "status"; readonly text: string }
  | { readonly type: "connectionRefused" }
  | { readonly type: "connectionLost" };

export type CallOutput =
  /** Send this request to the member at that position of the plan; pass the result to `answered`. */
  | { readonly type: "call"; readonly callId: number; readonly member: number; readonly request: Request }
  /** No answer in time: cancel the call. */
  | { readonly type: "abandon"; readonly callId: number; readonly member: number };

/** How often both worlds wake an operator session. Requests leave only then. */
export const operatorEveryMs = 200;

export class OperatorCall {
  readonly #answerMs: number;
  #lastCallId = 0;
  #turn = 0;
  #pending: { readonly callId: number; readonly member: number; readonly atMs: number } | undefined;

  /** @param answerMs time that a member has to answer */
  constructor(answerMs: number) {
    this.#answerMs = answerMs;
  }

  get isPending(): boolean {
    return this.#pending !== undefined;
  }

  /** @param members positions of the members that can be asked; at least one */
  send(request: Request, members: readonly number[], nowMs: number): CallOutput {
    const member = members[this.#turn % members.length] ?? 0;
    this.#lastCallId += 1;
    this.#pending = { callId: this.#lastCallId, member, atMs: nowMs };
    return { type: "call", callId: this.#lastCallId, member, request };
  }

  /** The next request goes to the next member. */
  moveOn(): void {
    this.#turn += 1;
  }

  /** Returns the `abandon` output when the answer is overdue. */
  expire(nowMs: number): CallOutput | undefined {
    const pending = this.#pending;
    if (pending === undefined || nowMs - pending.atMs < this.#answerMs) return undefined;
    this.#pending = undefined;
    this.#turn += 1;
    return { type: "abandon", callId: pending.callId, member: pending.member };
  }

  /** @returns the answer, or the reason why there is none; undefined for a call that was abandoned */
  finish(callId: number, result: OperatorResult): Answer | { readonly problem: string } | undefined {
    if (this.#pending?.callId !== callId) return undefined;
    this.#pending = undefined;
    if (result.type === "reply" && result.reply.ok) return result.reply.answer;
    this.#turn += 1;
    return { problem: problemOf(result) };
  }
}

function problemOf(result: OperatorResult): string {
  switch (result.type) {
    case "reply":
      return result.reply.ok ? "" : refusals[result.reply.refusal].text;
    case "status":
      return result.text;
    case "connectionRefused":
      return "connection refused";
    case "connectionLost":
      return "connection lost";
    default:
      return unreachable(result);
  }
}
