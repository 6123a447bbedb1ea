/*
 * The label of the simulated machine. A plan file records it, because one more random number or one more microsecond
 * changes the rest of a run. Each plan runs on the present machine, so only messages use the label.
 */

import { isRecord } from "../shape.ts";

/** Raise it once in each release that changes how a recorded plan runs. */
export const presentMachine = 7;

/**
 * Takes the label out of the content of a plan file, and drops the fields that only an earlier machine has read. Only
 * the plan of a simulated program has a label. A label that is no number stays, so that the check of the plan names it.
 */
export function splitMachine(content: Fields): { readonly fields: Fields; readonly machine?: number } {
  const { machine, store, commands, builds } = content;
  if (machine !== undefined && typeof machine !== "number") return { fields: content };
  const fields = {
    ...without(content, "machine", "notesLandmarks"),
    ...(isRecord(store) && { store: without(store, "fetch") }),
    ...(isRecord(commands) && { commands: without(commands, "hasRecentDirectories") }),
  };
  // The machines 1 and 2 wrote no label. They differed only in the `fetch` of a store's client.
  const unlabelled = isRecord(store) && store["fetch"] === undefined ? 1 : 2;
  return builds === undefined ? { fields } : { fields, machine: machine ?? unlabelled };
}

type Fields = { readonly [field: string]: unknown };

const without = (fields: Fields, ...names: readonly string[]): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)));
