/*
 * Creates errors without a stack trace. A run creates thousands of errors, and recording their stacks is most of their cost.
 */

/** For an error whose stack would show only Faultline's own functions. */
export function withoutStack<Made>(create: () => Made): Made {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const error = create();
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}
