/*
 * The other orders in which a search runs the commands of a folder.
 */

import type { Violation } from "../../check/verdict.ts";
import { assertionsCheck } from "../../drive/assertions.ts";
import type { PlannedCommands } from "../../plan/folder-plan.ts";
import type { RunResult } from "../../run.ts";
import { commandsOf, isDriver, type TestFolder } from "../folder.ts";

/** The orders of the parallel and serial drivers. Each driver runs twice, and both before and after each other one. */
export function ordersOfDrivers(folder: TestFolder, seed: number): string[][] {
  const [parallel, serial] = [commandsOf(folder, "parallel_driver"), commandsOf(folder, "serial_driver")];
  const plain = [...parallel, ...parallel, ...serial, ...serial];
  const reversed = [...parallel, ...serial].reverse();
  // The rounds of services start the drivers at random times.
  if (folder.services.length > 0 || serial.length === 0 || reversed.length < 2) return [plain];
  return [plain, permutationOf([...reversed, ...reversed], Math.max(0, seed - 1))];
}

/** Number 0 is the given order. */
function permutationOf(names: readonly string[], number: number): string[] {
  const position = number % names.length;
  const first = names[position];
  return first === undefined
    ? []
    : [first, ...permutationOf(names.toSpliced(position, 1), Math.floor(number / names.length))];
}

/** Moves the commands anytime_ from the beginning to these points. Returns undefined if that would test nothing new. */
export function withOnlookersAt(
  anytimeAt: readonly number[],
  { starts }: PlannedCommands,
): Partial<PlannedCommands> | undefined {
  const drivers = starts.filter(({ name }) => isDriver(name));
  return drivers.length === 0 || drivers.length === starts.length ? undefined : { starts: drivers, anytimeAt };
}

/** Ways to run the final checks. A way works if the plan passes with each of its changes. */
export interface Arrangements {
  /** For checks that need the results of earlier ones. */
  readonly shared: readonly Partial<PlannedCommands>[];
  /** For checks that destroy what no copy of the files brings back, such as the data of a service. */
  readonly alone: readonly Partial<PlannedCommands>[];
}

/** Takes a run without faults. Returns undefined unless the order of its checks can have made it fail. */
export function arrangementsOf(folder: TestFolder, { checks }: Pick<RunResult, "checks">): Arrangements | undefined {
  const names = commandsOf(folder, "finally", "eventually", "anytime");
  const failed = checks.filter(({ verdict }) => verdict === "violated");
  const isOfLater = ({ identity }: Violation): boolean => names.slice(1).some((name) => identity?.startsWith(name));
  // An assertion of an SDK does not name its command.
  const mayBeOrder = failed.every(({ name, violations }) => name === assertionsCheck || violations.every(isOfLater));
  if (names.length < 2 || failed.length === 0 || !mayBeOrder) return undefined;
  const shared = folder.services.length === 0 ? [{ sharesFiles: true }] : [];
  return { shared, alone: names.map((_, soleCheck) => ({ soleCheck })) };
}
