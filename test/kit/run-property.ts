/*
 * Runs a property that may fail, and returns the details that `fc.assert` would only print.
 */
import assert from "node:assert";
import * as fc from "fast-check";

export async function runProperty<Values>(
  property: fc.Property<Values>,
  parameters: fc.Parameters<NoInfer<Values>>,
): Promise<fc.RunDetails<Values>> {
  let result: fc.RunDetails<Values> | undefined;
  const onAllRunsComplete = (details: fc.RunDetails<Values>): void => {
    result = details;
  };
  await fc.assert(property, { ...parameters, noDefaultPlugins: true, plugins: [() => ({ onAllRunsComplete })] });
  return result ?? assert.fail("fast-check reported no result");
}
