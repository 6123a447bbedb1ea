/*
 * Drives an operator session: sends its requests to the members, and passes the results back.
 */

import type { Cancel, MemberClient } from "../../drive/member-client.ts";
import type { Later } from "../../later.ts";
import type { AlarmDisarmer, AlarmOutput } from "../../session/alarm-disarmer.ts";
import type { OperatorOutput, OperatorSession } from "../../session/operator.ts";
import { type CallOutput, operatorEveryMs } from "../../session/operator-call.ts";

export interface OperatorWorld {
  readonly clients: readonly Pick<MemberClient, "call">[];
  readonly nowMs: () => number;
  readonly later: Later;
  /** Receives the outputs that are no calls. */
  readonly handle?: ((output: Exclude<OperatorOutput | AlarmOutput, CallOutput>) => void) | undefined;
  readonly isOver: () => boolean;
}

/** Calls `done` when `isOver` returns true after a turn of the session. */
export function driveOperator(session: OperatorSession | AlarmDisarmer, world: OperatorWorld, done: () => void): void {
  const { clients, nowMs, later, handle, isOver } = world;
  const pending = new Map<number, Cancel>();
  const call = ({ callId, member, request }: Extract<CallOutput, { type: "call" }>): void => {
    const cancel = clients[member]?.call(request, {}, (result) => {
      if (pending.delete(callId)) session.answered(callId, result);
    });
    if (cancel === undefined) throw new Error(`the operator calls member ${member}, which does not exist`);
    pending.set(callId, cancel);
  };
  const abandon = (callId: number): void => {
    pending.get(callId)?.();
    pending.delete(callId);
  };
  const turn = (): void => {
    for (const output of session.wake(nowMs())) {
      if (output.type === "abandon") abandon(output.callId);
      else if (output.type === "call") call(output);
      else handle?.(output);
    }
    if (!isOver()) {
      later(operatorEveryMs, turn);
      return;
    }
    for (const callId of pending.keys()) abandon(callId);
    done();
  };
  turn();
}
