/*
 * Checks a private part of Node before its first use. Node changes these parts even in minor releases, and a change
 * that went unnoticed could blame a correct program, or let it reach the real computer.
 */

import process from "node:process";

/** For messages. */
export const testedReleases = "Faultline is tested with Node 26";

/** This release of Node lacks a private part that the command needs. */
export class NodeReleaseError extends Error {
  /** Commands print such an error without a stack, and exit with 2. */
  override readonly name = "UsageError";

  /** @param part completes "the simulator cannot control …" */
  constructor(part: string, reason: string) {
    const remedy = "use one of these, or a newer Faultline";
    super(`the simulator cannot control ${part} of Node ${process.version}: ${reason}. ${testedReleases}; ${remedy}`);
  }
}

/**
 * Returns a function that fetches the part at its first call, and keeps it for the thread.
 *
 * @param fetch throws if the part is not as expected. The returned function then throws a `NodeReleaseError`
 */
export function probed<Part extends object>(part: string, fetch: () => Part): () => Part {
  let kept: Part | undefined;
  return () => {
    try {
      kept ??= fetch();
      return kept;
    } catch (thrown) {
      throw new NodeReleaseError(part, thrown instanceof Error ? thrown.message : String(thrown));
    }
  };
}

/** Throws unless each of these members of the object has that type. @param types results of `typeof`, by name */
export function requireMembers(holder: unknown, types: Readonly<Record<string, string>>): void {
  for (const [name, type] of Object.entries(types))
    if (typeof Reflect.get(Object(holder), name) !== type) throw new Error(`the ${type} ${name} is missing`);
}

/** Finds a private symbol of Node among the properties of one of its objects. Throws if it is missing. */
export function symbolOf(holder: object, description: string): symbol {
  const symbol = Object.getOwnPropertySymbols(holder).find((each) => each.description === description);
  if (symbol === undefined) throw new Error(`the symbol ${description} is missing`);
  return symbol;
}

/** Returns a native module. The caller checks its members. */
export const bindingOf = <Native>(name: string): Native => Reflect.get(process, "binding")(name);
