/*
 * The calls with which a user's program asks for its arguments, its variables and its address, and reports its
 * tests. See `package-overlay/std`.
 */
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

/** See `package-overlay/std/testing`. */
const testEvents = ["began", "skipped", "hadSubtests"] as const;
export type TestEvent = (typeof testEvents)[number];

export interface Invocation {
  /** The name of the program comes first. */
  readonly words: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  readonly onTest: (name: string, event: TestEvent) => void;
}

/** @param raise sends a signal to the process */
export function invocationCalls(
  { words, variables, onTest }: Invocation,
  { memory, machine }: Guest,
  raise: (signal: number) => void,
): HostCalls {
  const copy = (text: string | undefined, at: number, size: number): number => {
    if (text === undefined) return -1;
    memory.all.write(text, at, size);
    return Buffer.byteLength(text);
  };
  const listOf = (items: readonly string[]): string => items.map((item) => `${item}\0`).join("");
  return {
    arguments: (at: number, size: number) => copy(listOf(words), at, size),
    variable_names: (at: number, size: number) => copy(listOf([...variables.keys()].sort()), at, size),
    variable: (nameAt: number, nameLength: number, at: number, size: number) =>
      copy(variables.get(memory.text(nameAt, nameLength)), at, size),
    own_ip: () => machine.ip,
    raise,
    test: (nameAt: number, nameLength: number, event: 0 | 1 | 2) =>
      onTest(memory.text(nameAt, nameLength), testEvents[event]),
  };
}
