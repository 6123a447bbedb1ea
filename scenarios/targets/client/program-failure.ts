/*
 * A failed run of a program, as `simulate` passes it to the report.
 */

import type { RunResult } from "../../verdict/run-result.ts";
import type { MadeFault } from "./fault-driver.ts";
import type { ProgramFault } from "./faults.ts";
import type { AimedRunName } from "./program-checks.ts";
import type { Concern } from "./rules/concern.ts";

/** The name of the check that fails when the program throws. */
export const programCheck = "program";
/** The `caller` of the calls that Faultline makes while the program runs. */
export const operatorCaller = "operator";
/** The `caller` of the events that the program logs outside its processes. */
export const programCaller = "program";
/** The reason with which the end of the program cancels its open calls. */
export const endOfProgram = "the program ended";
/** The environment variable that selects one seed, and optionally some of its faults: `17` or `17:2,5`. */
export const seedVariable = "FAULTLINE_SEED";

export interface ProgramFailure {
  /** The failed run with the fewest faults. */
  readonly run: RunResult;
  /** The message of the program's error, or the first violation. */
  readonly text: string;
  /** The time at which the program ended. */
  readonly endedMs: number;
  /** The faults of its plan that began before the program ended. */
  readonly faults: readonly ProgramFault[];
  /** Those faults and the program's own, with the times at which they began. */
  readonly made: readonly MadeFault[];
  /** The number of `faults` before shrinking. */
  readonly faultsBefore: number;
  /** "unrepeatable": the same plan did not fail a second time. */
  readonly shrinking: "done" | "off" | "unrepeatable";
  /** The value of {@link seedVariable} that repeats the run. */
  readonly selection: string;
  /** Absent: the run has the faults of a seed. */
  readonly aimed?: AimedRunName;
  /** The rule for programs that is broken, or that may explain the error. */
  readonly concern?: Concern;
  /** Only if fast-check has generated the faults: the source of the program, which all attempts of a property share. */
  readonly property?: string | undefined;
  /** The lines of the program that have made calls and watches, by names such as "call 7". */
  readonly places?: ReadonlyMap<string, string> | undefined;
}
