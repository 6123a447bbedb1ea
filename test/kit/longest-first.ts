/*
 * Starts the test files that wait longest first, so that other files use the cores meanwhile. Vitest learns durations only
 * from an earlier run, which a fresh clone does not have.
 */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const longest = [
  /test\/(?:readme|planted\/legal|compat\/load-check|chaos\/drill\/drill)/,
  /test\/(?:differential|compat|chaos\/drill|chaos\/member\/(?:membership|process|floods))/,
  /test\/chaos/,
];

/**
 * Vitest keeps a worker only while the next file belongs to the same project. The isolated floods.test.ts opens so many
 * sockets that the proxies of drills become slow, so it starts after them.
 */
const projects = ["slow", "isolated", "quick"];

const projectRank = ({ project }: TestSpecification): number => projects.indexOf(project.name);
const fileRank = ({ moduleId }: TestSpecification): number =>
  [...longest, /./].findIndex((pattern) => pattern.test(moduleId));

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => projectRank(a) - projectRank(b) || fileRank(a) - fileRank(b));
  }
}
