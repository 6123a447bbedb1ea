/*
 * Lets the member's own servers and services make their calls through the transport of a program under test.
 */
import {
  type CallHead,
  okStatus,
  type Status,
  type Transport,
} from "../../../../scenarios/targets/client/calls/transport.ts";
import type { CallOptions } from "../../../member/calls/call-bridge.ts";
import type { CallTarget } from "../../../member/calls/call-router.ts";

interface TargetOptions {
  /** Returns the member and the metadata of a call. */
  readonly headOf: (options: CallOptions) => Omit<CallHead, "path">;
  /** What the history says about a call that its caller has left. */
  readonly goneReason: () => string;
}

export function callTargetOf(transport: Transport, { headOf, goneReason }: TargetOptions): CallTarget {
  return {
    unary(path, bytes, options, to) {
      const call = transport(
        { ...headOf(options), path },
        {
          message(answer, taken) {
            taken();
            to.answer(answer);
          },
          end(status) {
            if (status.code !== okStatus.code) to.fail(status);
          },
        },
      );
      call.send(bytes);
      call.halfClose();
      return () => call.cancel(goneReason());
    },
    open(path, options, to) {
      const end = (status: Status): void => to.end(status.code === okStatus.code ? undefined : status);
      const call = transport({ ...headOf(options), path }, { message: to.send, end });
      return { message: call.send, halfClosed: call.halfClose, gone: () => call.cancel(goneReason()) };
    },
  };
}
