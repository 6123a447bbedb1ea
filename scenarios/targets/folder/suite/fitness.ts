/*
 * Says why faults could show nothing in a test suite that passes.
 */

import { kindOf, type TestFolder } from "../folder.ts";
import type { LoggedRequest } from "../requests/requests.ts";
import type { Survey } from "../search/points.ts";

/** A default search makes about 15 runs with this much work, which is counted in system calls. */
export const suiteWorkMax = 400_000;
/** A test that polls with pauses sends fewer equal requests. */
const pollsMin = 500;

/** The reason and the remedy for a run beyond `suiteWorkMax`. @param requests those of its tests so far */
export function excessText(requests: readonly Pick<LoggedRequest, "key" | "label" | "peer">[]): string {
  const [most] = [...Map.groupBy(requests, ({ key }) => key).values()].sort((a, b) => b.length - a.length);
  const remedy =
    most !== undefined && most.length >= Math.max(pollsMin, requests.length / 4)
      ? `the tests have sent ${most[0].label || `one request to ${most[0].peer}`} ${most.length} times, so let that loop pause between its requests, or leave its test out`
      : "select a few tests, and compile them first, as with go test -c";
  return `the services and the tests do so much work that a default search would try only a few faults; ${remedy}; or choose the length of the search, as with --search-s 3600`;
}

/** Takes the run without faults. */
export function unfitnessOf({ commands }: TestFolder, { suite = [] }: Pick<Survey, "suite"> = {}): string | undefined {
  if (suite.length === 0) return undefined;
  if (suite[0]?.requests === 0)
    return "the tests call no service over TCP; select tests that use the running services, and make sure that they are not skipped";
  return suite.at(-1)?.requests === 0 && !commands.some((name) => kindOf(name) === "eventually")
    ? "the tests call no service when they run for the second time; turn off the cache of their results"
    : undefined;
}
