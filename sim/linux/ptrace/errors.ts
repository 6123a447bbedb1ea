/*
 * The ways in which a system call of a guest fails.
 */
import { constants } from "node:os";
import { errno } from "../../machine/errno.ts";

/** The error numbers of Linux, negated as a call returns them. */
export const E = {
  ...{ PERM: -1, NOENT: -2, SRCH: -3, INTR: -4, IO: -5, NXIO: -6, NOEXEC: -8, BADF: -9, CHILD: -10, AGAIN: -11 },
  ...{ NOMEM: -12, ACCES: -13, FAULT: -14, BUSY: -16, EXIST: -17, XDEV: -18, NODEV: -19, NOTDIR: -20, ISDIR: -21 },
  ...{ INVAL: -22, MFILE: -24, NOTTY: -25, FBIG: -27, NOSPC: -28, SPIPE: -29, ROFS: -30, PIPE: -32, RANGE: -34 },
  ...{ NAMETOOLONG: -36, NOSYS: -38, NOTEMPTY: -39, LOOP: -40, NOTSOCK: -88, DESTADDRREQ: -89, MSGSIZE: -90 },
  ...{ PROTOTYPE: -91, NOPROTOOPT: -92, PROTONOSUPPORT: -93, OPNOTSUPP: -95, AFNOSUPPORT: -97, ADDRINUSE: -98 },
  ...{ ADDRNOTAVAIL: -99, NETUNREACH: -101, CONNRESET: -104, ISCONN: -106, NOTCONN: -107, TIMEDOUT: -110 },
  ...{ CONNREFUSED: -111, ALREADY: -114, INPROGRESS: -115, DEADLK: -35 },
  TOOBIG: -7,
  NOMSG: -42,
  IDRM: -43,
  NODATA: -61,
  CANCELED: -125,
  /** Never reaches a guest. The call starts again after a handler with SA_RESTART, and else fails with EINTR. */
  RESTART: -512,
};

const linuxNumbers = new Map<string, number>(Object.entries(constants.errno));
const ofMachine = new Map<number, number>(
  Object.entries(errno).map(([name, number]) => [number, -(linuxNumbers.get(name) ?? -E.IO)]),
);

/** Turns 0 or an error number of the machine into the result of a call. */
export const resultOf = (machineError: number): number => ofMachine.get(machineError) ?? 0;

/** The same for a count, or a negated error number of the machine. */
export const countOf = (result: number): number => (result < 0 ? resultOf(-result) : result);

/** "EAGAIN" for -11. Other results stay numbers. */
export const resultText = (result: number): string =>
  [...linuxNumbers].find(([, number]) => number === -result)?.[0] ?? `${result}`;

/** Thrown to end a call with an error. It is no `Error`, because a stack would cost more than the call. */
export class Refusal {
  readonly result: number;

  constructor(result: number) {
    this.result = result;
  }
}

/** Returns undefined if the work throws a {@link Refusal}. */
export function unlessRefusal<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof Refusal) return undefined;
    throw error;
  }
}

/** Thrown when the simulator cannot go on with a guest. Its run ends without a verdict. */
export class Obstacle extends Error {
  /** Follows the name of the program: "needs …". */
  readonly text: string;

  constructor(text: string) {
    super(`a native guest ${text}`);
    this.text = text;
  }
}

/** Ends the run for something that Linux has and the simulator lacks. A guess would look like a bug of the server. */
export function lack(what: string): never {
  throw new Obstacle(
    `needs ${what}, which the simulator lacks; switch that off in the settings of the server, or test it with faultline drill`,
  );
}

/** Thrown through a call whose process has ended meanwhile. */
export const ended = Symbol("ended");
