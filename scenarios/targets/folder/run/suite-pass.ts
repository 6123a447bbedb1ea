/*
 * What a run records of each start of a test suite. ../suite/ judges these records after the run.
 */

import type { Violation } from "../../../check/verdict.ts";
import { printable } from "../../../history/logs/identity.ts";
import type { PlannedCommands } from "../../../plan/folder-plan.ts";
import { statusText } from "../../../run/exit.ts";
import { killedBy } from "../../../run/process-ends.ts";
import { testNameText } from "../../../verdict/excused-failures.ts";
import type { LoggedRequest } from "../requests/requests.ts";
import type { EndedCommand } from "./command.ts";
import type { FolderWorld } from "./port.ts";
import { type TestError, testErrorsIn } from "./test-errors.ts";

/** One failure in the output of a suite. */
export interface FailedTest extends Pick<TestError, "error" | "messages" | "lastLines" | "location"> {
  /** Equal in all runs in which this test fails. */
  readonly test: string;
  /** Its name in reports. */
  readonly title: string;
  /** It applies unless a fault explains the failure. */
  readonly violation: Violation;
}

/** One start of the suite, or of a check beside it. */
export interface SuitePass {
  /** "repetition" follows a failure in the recovery. */
  readonly phase: "drivers" | "recovery" | "repetition";
  readonly name: string;
  readonly toMs: number;
  /** The time of the first fault. Absent if this pass has ended before it, or follows the recovery. */
  readonly faultMs?: number | undefined;
  /** It has ended with its container, or has failed after a pause of it. */
  readonly isStopped: boolean;
  /** It has gone on while the service of its container was paused or down. */
  readonly hasLostHost?: boolean;
  readonly requests: readonly LoggedRequest[];
  /** Empty unless it has failed in the first run without faults. */
  readonly output: string;
  /** The sources of the messages of Go, if it has passed without faults. */
  readonly logSources?: readonly string[];
  /** Without a known test runner, its last line stands for one. */
  readonly failedTests: readonly FailedTest[];
  /** The violation of its first failed test, unless a fault explains that. */
  readonly failure?: Violation | undefined;
}

/** The time between a failure after the recovery and the suite's third run. */
export const repetitionDelayMs = 60_000;

/** Describes the failed tests of a command. @param title its name in reports */
export function failedTestsOf({ ending, lines }: EndedCommand, title: string, limitMs: number) {
  const ofCommand = (test: string, identity: string, error: string) => [
    { test, title, identity, error, text: `${title} ${error}` },
  ];
  if (ending.type === "hangs") return ofCommand("no end", title, `does not end within ${limitMs} ms`);
  if (ending.type !== "failed" || ending.isReported) return [];
  const how = statusText(ending.status);
  const errors = testErrorsIn(lines);
  if (errors.length === 0) return ofCommand(how, `${title}: ${how}`, `fails with ${how}, and prints nothing`);
  return errors.map(({ name, identity, summary, ...error }) => ({
    ...error,
    test: identity,
    title: printable(name ?? title),
    identity: `${title}: ${identity}`,
    text: printable(
      `${name === undefined ? `${title} fails with ${how}` : `the test ${testNameText(name)} fails`}: ${summary}`,
    ),
  }));
}

/** Returns a world in which a started command stands still or ends, as the plan's field `hold` says. */
export function holding(world: FolderWorld, hold: NonNullable<PlannedCommands["hold"]>): FolderWorld {
  const { atMs, afterRequests, forMs } = hold;
  return {
    ...world,
    start(name, observer) {
      const command = world.start(name, {
        ...observer,
        hasOwnClock: true,
        onOutcome: (position) => position + 1 === afterRequests && begin(),
      });
      const begin = (): void => {
        command.hold?.(forMs ?? 1);
        if (forMs === undefined) world.later(0, () => observer.onEnd(killedBy("SIGKILL").status));
      };
      if (atMs !== undefined && atMs >= world.nowMs()) world.later(atMs - world.nowMs(), begin);
      return command;
    },
  };
}
