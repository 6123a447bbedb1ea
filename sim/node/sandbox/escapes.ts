/*
 * Detects work of the program that ends in real time. Virtual time does not wait for such work, so the run could not
 * be repeated. Synchronous calls, for example `readFileSync`, are harmless and allowed.
 */
import { createHook } from "node:async_hooks";
import { promiseHooks } from "node:v8";
import { MisuseError } from "../../../scenarios/targets/client/misuse.ts";
import { arePromisesTracked } from "../internals/event-loop.ts";
import { dryRun } from "./dry-run.ts";
import { replace } from "./replace.ts";

interface Escape {
  readonly action: string;
  readonly remedy: string;
}

/** Its message has the remedy for a program of `simulate`. */
export class EscapeError extends MisuseError {
  /** The message without that remedy. */
  readonly problem: string;

  constructor({ action, remedy }: Escape, callers: readonly string[]) {
    const problem = `the program leaves virtual time${placeOf(callers)}: it ${action}`;
    super(`${problem}; ${remedy}`);
    this.problem = problem;
  }
}

const file = {
  action: "uses a real file",
  remedy: "read files and import modules before simulate(), or use the synchronous functions",
};
const socket = {
  action: "uses a real socket",
  remedy: "give clients of etcd the options of connect(), and replace other servers by fakes",
};

/** By Node's name for the resource. */
const escapes: ReadonlyMap<string, Escape> = new Map([
  ...["FSREQCALLBACK", "FSREQPROMISE", "FSEVENTWRAP", "STATWATCHER"].map((type) => [type, file] as const),
  ...[
    "TCPWRAP",
    "TCPSERVERWRAP",
    "UDPWRAP",
    "PIPECONNECTWRAP",
    "PIPESERVERWRAP",
    "GETADDRINFOREQWRAP",
    "QUERYWRAP",
  ].map((type) => [type, socket] as const),
  ["PROCESSWRAP", { action: "starts a real process", remedy: "replace it by a function" }],
  ["WORKER", { action: "starts a worker thread", remedy: "call its code directly" }],
  [
    "Timeout",
    {
      action: "uses a real timer",
      remedy: "call the global setTimeout, and not a copy that was saved before simulate()",
    },
  ],
]);

/**
 * @param isProgramRunning false while other code of the process runs, for example the callback of an earlier test
 * @param adopt receives all other resources of the program
 * @param isVirtual whether the caller makes the new resource end in virtual time
 * @returns a function that ends the detection
 */
export function detectEscapes(
  fail: (error: unknown) => void,
  isProgramRunning: () => boolean,
  adopt: (type: string, resource: object) => void,
  isVirtual: (type: string, resource: object) => boolean = () => false,
): () => void {
  const init = (_id: number, type: string, _trigger: number, resource: object): void => {
    if (type === "PROMISE" || dryRun.isOn || !isProgramRunning()) return;
    const problem = escapes.get(type);
    if (problem === undefined || isVirtual(type, resource)) {
      adopt(type, resource);
      return;
    }
    const callers = callersOf(init);
    const [caller] = callers;
    // Node and the test runner keep timers of their own, for example to flush the console.
    if (caller === undefined ? type === "Timeout" : /node_modules[\\/]@?(?:vitest|jest)/.test(caller)) return;
    const error = new EscapeError(problem, callers);
    // Code in a hook must not create resources, and ending the run does.
    queueMicrotask(() => fail(error));
  };
  // With any such hook, Node also tracks each promise, which slows `fetch` down. Only other hooks need that.
  const restore = replace(promiseHooks, arePromisesTracked() ? {} : { createHook: () => () => undefined });
  const hook = createHook({ init }).enable();
  restore();
  return () => hook.disable();
}

/** Returns the places outside Node from which the function was called, innermost first. */
export function callersOf(callee: (...parameters: never[]) => unknown): readonly string[] {
  const { stackTraceLimit } = Error;
  const holder = { stack: "" };
  Error.stackTraceLimit = 40;
  Error.captureStackTrace(holder, callee);
  Error.stackTraceLimit = stackTraceLimit;
  return placesOf(holder.stack);
}

/** Returns `file:line:column` of the frames outside Node. */
export const placesOf = (stack: string): readonly string[] =>
  [...stack.matchAll(/^\s+at (?:async )?(?:.*? \()?(.+:\d+:\d+)\)?$/gm)]
    .map(([, place = ""]) => place)
    .filter((place) => !place.startsWith("node:"));

/** Returns " at file:line:column", in the user's own code if possible; empty if there is no such place. */
export function placeOf(places: readonly string[]): string {
  const place = ownPlaceOf(places);
  return place === undefined ? "" : ` at ${place}`;
}

export const ownPlaceOf = (places: readonly string[]): string | undefined =>
  places.find((caller) => !caller.includes("node_modules")) ?? places[0];
