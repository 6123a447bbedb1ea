/** A program cannot be built or loaded. The message names the cause and the remedy. */
export class BuildError extends Error {
  /** Commands print such an error without a stack, and exit with 2. */
  override readonly name = "UsageError";
}
