/*
 * The numbers of signals, their default actions, and what a guest learns about one. Source: signal(7).
 */
import { constants } from "node:os";
import { ints, longs, padded } from "../bytes.ts";

/** The signals that the simulator itself uses. */
export const signals = {
  hangUp: 1,
  abort: 6,
  bus: 7,
  kill: 9,
  segv: 11,
  pipe: 13,
  alarm: 14,
  child: 17,
  resume: 18,
  stop: 19,
  windowChange: 28,
  last: 64,
} as const;
/** Only signals from this one on are queued several times. */
export const firstRealTime = 32;

/** The values of `si_code` for signals that no instruction has raised. */
export const origin = {
  ...{ user: 0, kernel: 0x80, timer: -2, thread: -6 },
  ...{ exited: 1, killed: 2, stopped: 5, continued: 6 },
};

/** A signal on its way. */
export interface SignalInfo {
  readonly signal: number;
  readonly code: number;
  /** The id of a process, or of a timer. */
  readonly sender?: number;
  /** The real user of the sender. */
  readonly user?: number;
  /** Faultline has sent it. */
  readonly isFromOutside?: true;
  /** The eight bytes of `si_value`, or `si_status`. */
  readonly value?: Buffer;
  /** Only a fault has it. */
  readonly address?: number;
}

/** `siginfo_t`. */
export function infoBytes({ signal, code, sender = 0, user = 0, value = ints(0), address }: SignalInfo): Buffer {
  const details = address === undefined ? [ints(sender, code === origin.timer ? 0 : user), value] : [longs(address)];
  return padded(128, ints(signal, 0, code, 0), ...details);
}

/** The `struct sigaction` of the kernel. */
export interface Action {
  readonly handler: number;
  readonly flags: number;
  readonly returnAt: number;
  readonly mask: bigint;
}

/** SIG_DFL and SIG_IGN. */
export const handlers = { default: 0, ignore: 1 } as const;
/** The action with which each signal begins. */
export const defaultAction: Action = { handler: handlers.default, flags: 0, returnAt: 0, mask: 0n };
/** The flags of sigaction(2). */
export const actionFlags = {
  ...{ noChildStops: 1, noZombies: 2, hasRestorer: 0x400_0000, onStack: 0x800_0000 },
  ...{ restarts: 0x1000_0000, staysUnblocked: 0x4000_0000, once: 1 << 31 },
};

/** Its bit in a mask. */
export const bitOf = (signal: number): bigint => 1n << BigInt(signal - 1);
/** The mask of SIGKILL and SIGSTOP. */
export const unblockable = bitOf(signals.kill) | bitOf(signals.stop);

/** What a signal does to a process with that action. */
export function effectOf(signal: number, { handler }: Action): "handler" | "ignore" | "stop" | "end" {
  if (handler !== handlers.default) return handler === handlers.ignore ? "ignore" : "handler";
  // SIGURG and SIGWINCH.
  if ([signals.child, signals.resume, 23, 28].includes(signal)) return "ignore";
  return signal >= signals.stop && signal <= 22 ? "stop" : "end";
}

/** "SIGSEGV" for 11. */
export const signalName = (signal: number): string =>
  Object.entries(constants.signals).find(([, number]) => number === signal)?.[0] ?? `signal ${signal}`;

/** 11 for "SIGSEGV". */
export const signalNamed = (name: string): number | undefined => new Map(Object.entries(constants.signals)).get(name);
