/*
 * Explains the exceptions of the host, so that none is taken for a failure of its guest.
 */
import { messageOf, stackOf } from "../../../core/text.ts";
import { HostError } from "../../../scenarios/targets/client/run-errors.ts";

/** WebAssembly throws these for a trap and for an exhausted stack. The guest can then still print its own stack. */
export const isTrap = (error: unknown): boolean =>
  (Error.isError(error) && error.name === "RuntimeError") || messageOf(error) === "Maximum call stack size exceeded";

/** For an exception in a call of the guest to its host. */
export const failedCall = (machine: string, cause: unknown): HostError =>
  cause instanceof HostError
    ? cause
    : new HostError(
        `the simulator failed in a system call of ${machine}, which is a bug of Faultline:\n${stackOf(cause)}`,
        {
          cause,
        },
      );

export const lackOfMemory = (cause: unknown): HostError =>
  new HostError(
    `the simulator cannot reserve the memory of a Go process (${messageOf(cause)}). Node reserves about 10 GB of addresses for each, and uses few of them; remove the limit of "ulimit -v", or run fewer jobs`,
    { cause },
  );
