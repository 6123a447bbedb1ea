/*
 * Errors of etcdctl: one line of text and an exit code.
 */

/** etcdctl's exit codes. */
export const ctlExit = {
  error: 1,
  badConnection: 2,
  invalidInput: 3,
  badFeature: 4,
  interrupted: 5,
  badArguments: 128,
} as const;

/** Ends the command. The text is printed to standard error after "Error: ". */
export class CtlError extends Error {
  override readonly name = "CtlError";
  readonly exitCode: number;
  constructor(text: string, exitCode: number = ctlExit.error) {
    super(text);
    this.exitCode = exitCode;
  }
}

export const badArguments = (text: string): CtlError => new CtlError(text, ctlExit.badArguments);

/** Returns the text of a CtlError, and throws any other error. */
export function failureOf(error: unknown): string {
  if (error instanceof CtlError) return error.message;
  throw error;
}
