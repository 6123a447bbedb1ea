/*
 * Starts the test files that wait longest first, so that other files use the cores meanwhile. Vitest learns durations only
 * from an earlier run, which a fresh clone does not have.
 */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const longest =
  /test\/(?:readme|planted\/legal|compat\/(?:load-check|every-verb)|chaos\/(?:drill\/drill|member\/floods))/;

const rankOf = ({ moduleId, project }: TestSpecification): number =>
  longest.test(moduleId) ? 0 : project.name === "slow" ? 1 : 2;

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
