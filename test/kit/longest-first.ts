/*
 * Starts the test files that wait longest first, so that other files use the cores meanwhile. Vitest learns durations only
 * from an earlier run, which a fresh clone does not have.
 */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const longest = /test\/(?:readme|planted\/legal|compat\/(?:load-check|every-verb)|chaos\/drill\/drill)/;

/** It opens so many sockets that the proxies of drills become slow, so it starts after the other slow files. */
const floods = "floods.test.ts";

function rankOf({ moduleId, project }: TestSpecification): number {
  if (longest.test(moduleId)) return 0;
  if (moduleId.endsWith(floods)) return 2;
  return project.name === "slow" ? 1 : 3;
}

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
