/*
 * What a run records of each start of a test suite. ../suite/ judges these records after the run.
 */

import type { Violation } from "../../check/verdict.ts";
import { statusText } from "../../drive/exit.ts";
import { killedBy } from "../../drive/process-ends.ts";
import { printable } from "../../log/identity.ts";
import type { PlannedCommands } from "../../plan/folder-plan.ts";
import type { LoggedRequest } from "../requests/requests.ts";
import type { EndedCommand } from "./command.ts";
import { complaintsIn } from "./complaints.ts";
import type { FolderWorld } from "./port.ts";

/** One failure in the output of a suite. */
export interface FailedTest {
  /** Equal in all runs in which this test fails. */
  readonly test: string;
  /** Its name in reports. */
  readonly title: string;
  /** All lines of its message, as one line. */
  readonly error: string;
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
  const complaints = complaintsIn(lines);
  if (complaints.length === 0) return ofCommand(how, `${title}: ${how}`, `fails with ${how}, and prints nothing`);
  const ofTests = complaints.filter(({ test }) => test !== undefined && !ofGroup.test(test.error));
  return (ofTests.length > 0 ? ofTests : complaints).map(({ test, identity, message }) => ({
    test: test?.name ?? identity,
    title: printable(test?.name ?? title),
    error: printable((test ? (test.lines ?? [test.error]).join(" ") : message).replace(/\s+/g, " ").trim()),
    identity: `${title}: ${test?.name ?? identity}`,
    text: printable(test ? `the test ${test.name} fails: ${test.error}` : `${title} fails with ${how}: ${message}`),
  }));
}

/** `node --test` also reports the group of a failed test. */
const ofGroup = /^'\d+ subtests? failed'$/;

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
