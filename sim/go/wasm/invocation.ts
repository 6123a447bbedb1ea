/*
 * The calls with which a user's program asks for its arguments, its variables and its identity, and reports its
 * tests. See `package-overlay/std`.
 */
import type { TestEvent } from "../../../scenarios/targets/client/go/go-tests.ts";
import type { Guest } from "./guest.ts";
import type { HostCalls } from "./wasm.ts";

/** See `package-overlay/std/testing`, and `testEdits` in `../compile/package-overlay.ts`. */
const testEvents = ["began", "skipped", "hadSubtests", "passed", "failed"] as const satisfies readonly TestEvent[];

export interface Invocation {
  /** The name of the program comes first. */
  readonly words: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  readonly onTest: (name: string, event: TestEvent) => void;
}

/** Linux gives the lowest ids to its own processes. */
const firstProcessId = 1_000;

export function invocationCalls({ words, variables, onTest }: Invocation, { memory, machine }: Guest): HostCalls {
  const processId = firstProcessId + machine.timeline.processes++;
  const listOf = (items: readonly string[]): string => items.map((item) => `${item}\0`).join("");
  return {
    arguments: (at: number, size: number) => memory.copyText(listOf(words), at, size),
    variable_names: (at: number, size: number) => memory.copyText(listOf([...variables.keys()].sort()), at, size),
    variable: (nameAt: number, nameLength: number, at: number, size: number) =>
      memory.copyText(variables.get(memory.text(nameAt, nameLength)), at, size),
    host_name: (at: number, size: number) => memory.copyText(machine.name, at, size),
    own_ip: () => machine.ip,
    process_id: () => processId,
    test: (nameAt: number, nameLength: number, event: 0 | 1 | 2 | 3 | 4) =>
      onTest(memory.text(nameAt, nameLength), testEvents[event]),
  };
}
