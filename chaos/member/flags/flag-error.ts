/*
 * Ends the reading of flags without a start: prints a text or reports an error. Any part of the parser throws it, and
 * flags.ts catches it.
 */

export type FlagsEnd =
  /** Print the texts and exit. */
  | { readonly kind: "print"; readonly stdout: string; readonly stderr: string; readonly exitCode: number }
  /** Log the error and exit with 1. */
  | { readonly kind: "refuse"; readonly error: string };

export class FlagError extends Error {
  override readonly name = "FlagError";
  readonly result: FlagsEnd;
  constructor(result: FlagsEnd) {
    super();
    this.result = result;
  }
}

/** @throws FlagError always */
export const refuse = (error: string): never => {
  throw new FlagError({ kind: "refuse", error });
};

/**
 * Reports invalid usage of the command line.
 *
 * @throws FlagError always
 */
export const misuse = (stderr: string): never => {
  throw new FlagError({ kind: "print", stdout: "", stderr: `${stderr}\n`, exitCode: 2 });
};
