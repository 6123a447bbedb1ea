/*
 * What the searches of `faultline bugs` share: they look up bugs by name, and search for several at a time.
 */
import { messageOf } from "../../../core/text.ts";
import { UsageError } from "../../../reports/host/exit-code.ts";
import { didYouMean } from "../../../scenarios/similar-names.ts";
import { type PlantedBug, readBugs, readMemberBugs } from "./planted-bugs.ts";

/** @param all the bugs that are searched if none is named @throws UsageError */
export function bugsNamed(names: readonly string[], all: readonly PlantedBug[]): readonly PlantedBug[] {
  if (names.length === 0) return all;
  const known = new Map([...readBugs(), ...readMemberBugs()].map((bug) => [bug.name, bug]));
  return names.map((name) => {
    const bug = known.get(name);
    if (bug !== undefined) return bug;
    const remedy = didYouMean(name, [...known.keys()], "faultline list bugs lists all");
    throw new UsageError(`no bug is named "${name}"; ${remedy}`);
  });
}

interface Searches<Result> {
  readonly jobs: number;
  readonly search: (bug: PlantedBug) => Promise<Result>;
  readonly onResult: (result: Result) => void;
  readonly print: (line: string) => void;
}

/** A search that fails is printed, and does not end the others. */
export async function searchEach<Result>(bugs: readonly PlantedBug[], searches: Searches<Result>): Promise<void> {
  const { jobs, search, onResult, print } = searches;
  const waiting = bugs.values();
  const work = async (): Promise<void> => {
    for (const bug of waiting)
      await search(bug).then(onResult, (error) => print(`error    ${bug.name}: ${messageOf(error)}`));
  };
  await Promise.all(Array.from({ length: jobs }, work));
}
