/*
 * The other orders in which a search runs the commands of a folder.
 */

import type { PlannedCommands } from "../../../plan/folder-plan.ts";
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
