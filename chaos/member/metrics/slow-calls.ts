/*
 * Logs slow unary calls, and passes all calls on to the metrics.
 */
import { rpcCodeNumbers } from "../../../core/index.ts";
import type { Log } from "../log/log.ts";
import type { HandledCall } from "./call-meter.ts";

export interface SlowCallOptions {
  /** Logs unary calls that take longer. */
  readonly warnAboveMs: number;
  readonly log: Log;
  /** Receives every call that has ended. */
  readonly observe: ((call: HandledCall) => void) | undefined;
}

/** Returns a function to call with every call that has ended. */
export function slowCalls({ warnAboveMs, log, observe }: SlowCallOptions): (call: HandledCall) => void {
  return (call) => {
    observe?.(call);
    if (call.kind !== "unary" || call.seconds * 1_000 <= warnAboveMs) return;
    log.warn("request stats", {
      "time spent": `${(call.seconds * 1_000).toFixed(3)}ms`,
      "response type": call.path,
      "request size": call.bytesReceived,
      "response size": call.bytesSent,
      ...(call.code === 0 ? {} : { code: codeName(call.code) }),
    });
  };
}

const codeName = (code: number): string =>
  Object.entries(rpcCodeNumbers).find(([, number]) => number === code)?.[0] ?? String(code);
