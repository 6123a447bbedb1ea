/*
 * Starts the files with real processes first, so that short files fill the end of the run and no core is idle. Vitest keeps
 * a worker only while the next file belongs to the same project.
 */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const projects = ["long", "real", "isolated", "programs", "quick"];

const rank = ({ project }: TestSpecification): number => projects.indexOf(project.name);

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}
