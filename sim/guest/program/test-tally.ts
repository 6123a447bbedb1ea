/*
 * Which Go tests of one command have run. A test binary also ends with exit code 0 if it has skipped or matched nothing.
 */
import type { Untested } from "../../../scenarios/findings/untested.ts";
import type { TestEvent } from "../host/invocation.ts";

export class TestTally {
  readonly #command: string;
  readonly #names: { readonly [Event in TestEvent]: Set<string> } = {
    began: new Set(),
    skipped: new Set(),
    hadSubtests: new Set(),
  };

  /** @param command the package with its arguments */
  constructor(command: string) {
    this.#command = command;
  }

  readonly note = (name: string, event: TestEvent): void => void this.#names[event].add(name);

  /** A test counts as not run if it has subtests and the arguments match none of them. */
  get untested(): readonly Untested[] {
    const { began, skipped, hadSubtests } = this.#names;
    const skips = [...skipped].map(
      (name): Untested => ({ kind: "test", name, reason: "it skipped itself; -v prints why" }),
    );
    const isMatched = (name: string): boolean =>
      !hadSubtests.has(name) || [...skipped].some((it) => it.startsWith(`${name}/`));
    if ([...began].some((name) => !skipped.has(name) && isMatched(name))) return skips;
    const why =
      skipped.size > 0 ? "all were skipped" : "none matches its arguments, or the process ended before the first";
    return [...skips, { kind: "test", name: this.#command, reason: `no test ran, because ${why}`, isRequired: true }];
  }
}
