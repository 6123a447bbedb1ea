/*
 * The error of a failed simulation.
 */
import type { ProgramFault } from "../../../scenarios/targets/client/faults.ts";

interface FailureDetails {
  readonly seed: number;
  readonly faults: readonly ProgramFault[];
  readonly report: string | undefined;
  readonly cause: unknown;
}

/** The program threw, or a check did not hold. `cause` is the program's own error, if there is one. */
export class SimulationFailure extends Error {
  override readonly name = "SimulationFailure";
  /** Private, because test runners print all public fields after the message. */
  readonly #details: FailureDetails;

  constructor(message: string, details: FailureDetails) {
    super(message, details.cause === undefined ? {} : { cause: details.cause });
    this.#details = details;
  }

  get seed(): number {
    return this.#details.seed;
  }

  /** The shortest plan found. With the options `{ seeds: [seed], faults }` it repeats the run. */
  get faults(): readonly ProgramFault[] {
    return this.#details.faults;
  }

  /** Path of report.html; undefined if it could not be written. */
  get report(): string | undefined {
    return this.#details.report;
  }
}
