/*
 * Finds the mistakes of invariants that no result shows: an invariant changes a state, or reads a field that does not exist.
 * It gives them read-only views, which are slow, and which functions such as `structuredClone` refuse. So it serves only in
 * a repetition of a run, and the results and the exceptions of the invariants mean nothing there.
 */

import { Mistake } from "./mistake.ts";
import type { Invariant, ObservedNode } from "./observed.ts";

/** The first read of a field that its object has lacked. */
interface Miss {
  readonly invariant: string;
  readonly field: string;
  readonly owner: Owner;
  readonly fields: readonly string[];
  /** Its stack has the place. */
  readonly cause: Error;
}

/** An optional field need not be in each object, so the objects below a state count as one. */
type Owner = "node" | "state" | "part of a state";

const changingMethods = new Set(["set", "add", "delete", "clear", "sort", "reverse", "fill", "copyWithin"]);
/** Functions such as `JSON.stringify` look for these. */
const probedFields = ["toJSON", "then", "inspect", "href"];
const identifier = /^[A-Za-z_$][\w$]*$/;
const shownFieldsMax = 12;

/** A proxy must return the very values of a frozen target, and no views of them. So such an object gets a copy as its target. */
function targetFor(value: object): object {
  if (!Object.isFrozen(value)) return value;
  return Array.isArray(value) ? [...value] : Object.setPrototypeOf({ ...value }, Object.getPrototypeOf(value));
}

/** One for each run. */
export class InvariantGuard {
  readonly #views = new WeakMap<object, object>();
  readonly #originals = new WeakMap<object, object>();
  /** By owner and field. Undefined: an object has had that field, or an invariant has asked whether it has. */
  readonly #misses = new Map<string, Miss | undefined>();
  /** The texts that the invariants have got. A key among them is no field, but a lookup in a table. */
  readonly #texts = new Set(probedFields);
  #invariant = "";
  #change: Mistake | undefined;

  /** @throws Mistake if the invariant tries to change a state */
  apply(name: string, holds: Invariant, nodes: readonly ObservedNode[]): void {
    this.#invariant = name;
    try {
      holds(nodes.map((node) => this.#viewOf(node, "node")));
    } catch {
      // The run itself has reported each exception that the views have not caused.
    }
    if (this.#change !== undefined) throw this.#change;
  }

  /** Call it at the end of the run. @param mayBeOptional whether other runs can have a field that this one has lacked */
  misspelling(mayBeOptional: (field: string) => boolean): Mistake | undefined {
    const miss = this.#misses.values().find((it) => it && !this.#texts.has(it.field) && !mayBeOptional(it.field));
    if (miss === undefined) return undefined;
    const { invariant, field, owner, fields, cause } = miss;
    const others = fields.length === 0 ? "" : ` (that object has ${fields.join(", ")})`;
    return new Mistake(
      `the invariant "${invariant}" reads the field ${field}, which no ${owner} has ever had${others}; correct the name, or test an optional field with "${field}" in …`,
      { cause },
    );
  }

  #viewOf<Value>(value: Value, owner: Owner): Value {
    if (typeof value === "string") this.#texts.add(value);
    if (typeof value !== "object" || value === null) return value;
    const view = this.#views.getOrInsertComputed(value, () => new Proxy(targetFor(value), this.#trapsOf(value, owner)));
    this.#originals.set(view, value);
    return view as Value;
  }

  #trapsOf(original: object, owner: Owner): ProxyHandler<object> {
    const refuse = (_: object, key: string | symbol): never => this.#refuse(`writes its field ${String(key)}`);
    const has = (_: object, key: string | symbol): boolean => {
      this.#misses.set(`${owner} ${String(key)}`, undefined);
      return Reflect.has(original, key);
    };
    return {
      get: (_, key) => this.#read(original, key, owner),
      has,
      getOwnPropertyDescriptor: (target, key) =>
        has(target, key) ? Reflect.getOwnPropertyDescriptor(target, key) : undefined,
      ownKeys: (target) => Reflect.ownKeys(target).map((key) => this.#viewOf(key, owner)),
      // The list of the nodes and its items are copies.
      ...(owner !== "node" && { set: refuse, defineProperty: refuse, deleteProperty: refuse }),
    };
  }

  #read(target: object, key: string | symbol, owner: Owner): unknown {
    if (typeof key === "string" && identifier.test(key)) this.#noteRead(target, key, owner);
    const value: unknown = Reflect.get(target, key);
    if (typeof value !== "function") return this.#viewOf(value, owner === "node" ? "state" : "part of a state");
    if (key === "constructor") return value;
    const isList = Array.isArray(target);
    const isCollection = target instanceof Map || target instanceof Set;
    if ((isList || isCollection || ArrayBuffer.isView(target)) && changingMethods.has(String(key)))
      return () => this.#refuse(`calls ${String(key)}()`);
    // The methods of a list work through the view. Others need their own object, which may have private fields.
    if (isList) return value;
    return (...given: unknown[]): unknown => {
      const args = given.map((it) => this.#originals.get(Object(it)) ?? it);
      const result: unknown = Reflect.apply(value, target, args);
      if (isCollection && result instanceof Iterator) return result.map((it) => this.#viewOf(it, "part of a state"));
      return (isCollection && key === "get") || typeof result === "string"
        ? this.#viewOf(result, "part of a state")
        : result;
    };
  }

  #noteRead(target: object, field: string, owner: Owner): void {
    const name = `${owner} ${field}`;
    if (field in target) this.#misses.set(name, undefined);
    else if (!this.#misses.has(name)) {
      const fields = Array.isArray(target) ? [] : Object.keys(target).slice(0, shownFieldsMax);
      this.#misses.set(name, { invariant: this.#invariant, field, owner, fields, cause: new Error() });
    }
  }

  #refuse(action: string): never {
    this.#change ??= new Mistake(
      `the invariant "${this.#invariant}" changes a state of a node: it ${action}; let it work on a copy, for example with toSorted()`,
      { cause: new Error() },
    );
    throw this.#change;
  }
}
