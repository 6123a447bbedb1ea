/*
 * All that can reach a program, in the form in which the tree keeps it.
 */
import { get64, longs, noBytes } from "../bytes.ts";
import { supervisor } from "../ptrace/supervisor.ts";
import type { Fault, Tracee } from "../ptrace/tracee.ts";
import type { Input, Values } from "./tree.ts";

/** The kinds of inputs. An answer has the result or the error in `a`. */
export const kinds = {
  /** The answer has the registers. */
  launch: 0,
  /** The bytes are the registers, and then the clocks if the thread reads them. See `answerOfRun`. */
  run: 1,
  /** The bytes are a `RealCall`. */
  call: 2,
  /** `a` is 1 for a process that shares the memory, and 0 for a thread. */
  clone: 3,
  /** Only the path of the child has this step. The thread becomes its thread 0. */
  fork: 4,
  /** Ends the process of the thread, while another one still uses the memory. */
  kill: 5,
  /** These four have the address in `a`. `b` is the length of a read, or the byte of a patch. */
  read: 6,
  text: 7,
  write: 8,
  patch: 9,
  breakAt: 10,
  setExtended: 11,
  extended: 12,
  maps: 13,
} as const;

/** Their answers differ between equal processes: in the launcher's stack, and in the marks of unused vector registers. */
export const hasVaryingAnswer = ({ kind }: Input): boolean =>
  kind === kinds.launch || kind === kinds.extended || kind === kinds.maps;

/** A call that the kernel makes in a thread. */
export interface RealCall {
  readonly name: string;
  readonly values: readonly number[];
  /** The file that it opens, and a text that changes with that file. */
  readonly file?: { readonly path: string; readonly version: string };
}

/** The run cannot go on with remembered programs. It must start again. */
export class RecallFailure extends Error {}

/** A program is not deterministic. */
export class Difference extends RecallFailure {}

/** For the rare inputs that have a structure. */
export const encode = (value: RealCall | readonly number[]): Buffer => Buffer.from(JSON.stringify(value));
/** Reads UTF-8. */
export const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

/** Returns a view of all its general registers. */
export const stateOf = ({ registers: { words } }: Pick<Tracee, "registers">): Uint8Array =>
  new Uint8Array(words.buffer, words.byteOffset, words.byteLength);

/** An answer without a second number. */
export const answerWith = (bytes: Uint8Array = noBytes, a = 0): Values => ({ a, b: 0, bytes });

/** The readings of clocks and their time, the registers, and then the fault if there is one. */
export function answerOfRun(state: Uint8Array, stop: "call" | Fault): Values {
  const { readings, readingsNs } = supervisor();
  const bytes = stop === "call" ? state : Buffer.concat([state, longs(stop.signal, stop.code, stop.address)]);
  return { a: readings, b: readingsNs, bytes };
}

/** Leaves the thread and the clocks as the run with that answer did. */
export function applyRun(state: Uint8Array, { a, b, bytes }: Values): "call" | Fault {
  const { length } = state;
  supervisor().setReadings(a, b);
  state.set(bytes.length === length ? bytes : bytes.subarray(0, length));
  if (bytes.length === length) return "call";
  const fault = Buffer.from(bytes.subarray(length));
  return { signal: get64(fault), code: get64(fault, 8), address: get64(fault, 16) };
}
