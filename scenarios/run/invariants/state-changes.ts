/*
 * Finds the changes between the states of a node, whatever their form, for the steps of a broken invariant. It keeps only
 * the last changes of each field, so that a counter does not displace the field that matters.
 */

import type { StateChange } from "../../check/verdict.ts";
import { printable } from "../../history/logs/identity.ts";

/** These bounds keep the cost of a callback independent of the size of the state. */
const leavesMax = 64;
const itemsMax = 16;
const depthMax = 4;
const changesOfField = 2;
const stepsMax = 12;
const fieldsOfStep = 4;
const textLengthMax = 40;

/** By path, such as `owners.a`: a value that is no object. */
type Leaves = Map<string, unknown>;

interface FieldChange {
  /** Counts the states of all nodes. */
  readonly moment: number;
  readonly atMs: number;
  readonly path: string;
  readonly value: unknown;
  readonly isOfRestart: boolean;
}

interface Followed {
  leaves: Leaves;
  hasRestarted: boolean;
  readonly changes: Map<string, FieldChange[]>;
}

/** One for each run. */
export class StateChanges {
  readonly #nodes = new Map<string, Followed>();
  #moments = 0;

  started(node: string): void {
    const followed = this.#nodes.get(node);
    if (followed !== undefined) followed.hasRestarted = true;
  }

  note(node: string, state: unknown, nowMs: () => number): void {
    const followed = this.#nodes.get(node) ?? { leaves: new Map(), hasRestarted: false, changes: new Map() };
    const { leaves: before, hasRestarted: isOfRestart, changes } = followed;
    const leaves: Leaves = new Map();
    addLeaves(leaves, "", state, 0);
    const moment = ++this.#moments;
    const add = (path: string, value: unknown): void => {
      const earlier = changes.get(path)?.slice(1 - changesOfField) ?? [];
      changes.set(path, [...earlier, { moment, atMs: nowMs(), path, value, isOfRestart }]);
    };
    for (const [path, value] of leaves) if (isOfRestart || !Object.is(before.get(path), value)) add(path, value);
    for (const path of before.keys()) if (!leaves.has(path)) add(path, undefined);
    this.#nodes.set(node, { leaves, hasRestarted: false, changes });
  }

  /** The last steps, in the order in which they happened. */
  get story(): StateChange[] {
    const steps = new Map<number, { readonly node: string; readonly fields: [FieldChange, ...FieldChange[]] }>();
    for (const [node, { changes }] of this.#nodes)
      for (const change of [...changes.values()].flat()) {
        const step = steps.get(change.moment);
        if (step === undefined) steps.set(change.moment, { node, fields: [change] });
        else step.fields.push(change);
      }
    return [...steps]
      .sort(([a], [b]) => a - b)
      .slice(-stepsMax)
      .map(([, { node, fields }]) => {
        const [{ atMs, isOfRestart }] = fields;
        const texts = fields
          .slice(0, fieldsOfStep)
          .map(({ path, value }) => `${path || "the state"} = ${textOf(value)}`);
        const more = fields.length > fieldsOfStep ? ", …" : "";
        return { node, atMs, text: printable(`${isOfRestart ? "is back with" : "has"} ${texts.join(", ")}${more}`) };
      });
  }
}

function addLeaves(leaves: Leaves, path: string, value: unknown, depth: number): void {
  if (leaves.size >= leavesMax || typeof value === "function" || value === undefined) return;
  if (typeof value !== "object" || value === null) leaves.set(path, value);
  else if (depth < depthMax)
    for (const [key, item] of itemsOf(value)) addLeaves(leaves, path === "" ? key : `${path}.${key}`, item, depth + 1);
}

/** Of a long list or table, only its size. */
function itemsOf(value: object): (readonly [string, unknown])[] {
  if (value instanceof Map)
    return value.size > itemsMax ? [["size", value.size]] : Array.from(value, ([key, item]) => [String(key), item]);
  if (value instanceof Set)
    return value.size > itemsMax ? [["size", value.size]] : Array.from(value, (item) => [String(item), true]);
  const length = Array.isArray(value) ? value.length : ArrayBuffer.isView(value) ? value.byteLength : 0;
  return length > itemsMax ? [["length", length]] : Object.entries(value).slice(0, leavesMax);
}

function textOf(value: unknown): string {
  const text = typeof value === "string" ? JSON.stringify(value) : String(value);
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text;
}
