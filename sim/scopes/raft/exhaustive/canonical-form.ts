/*
 * Writes the state of a member as a canonical text. Two members that behave alike have the same text, whatever led to
 * their states. The text contains every field that the objects have, so a new field is included automatically. Omitted
 * fields are listed here, each with the reason why a member's behaviour cannot depend on it.
 *
 * A renaming maps member ids to others. Lists in id order are treated as sets: their elements are sorted by their
 * texts. So renamed members give the same text as if the same events had happened at the other members.
 */

/** The new id of each old one, at the position of the old id; ids are 1..n. */
export type Renaming = readonly bigint[];

/** By class, or by the `type` of a plain record: omitted fields. */
interface LeftOut {
  readonly [kind: string]: readonly string[];
}

/** Constant within a scenario, derived from other fields, or overwritten before each use. */
const always: LeftOut = {
  // Equal in all states. Random numbers are constant, and writes go to leaders, so nothing is forwarded.
  RaftState: ["config", "random"],
  Recovery: ["state", "hasServed", "wasVoter", "isWrite"],
  ProposalForwarding: ["state", "previousLeadership"],
  // Views of `peers` and `self` by half, sums that are overwritten before each use, and an option.
  Leadership: ["incoming", "outgoing", "incomingValues", "outgoingValues", "inFlight"],
};

/** What members remember of each other's votes and entries is sent only to members that ask. */
const unlessAsked: LeftOut = {
  Recovery: ["evidence"],
  Leadership: ["matchTurn", "lastMatchTurn"],
  heartbeat: ["knownMatch"],
};

/** Classes with private fields, whose objects cannot be read. No scenario may use them. */
export const hiding: readonly string[] = ["ReadLease"];

/** The field names that an object has, and those that its text contains. */
interface Shape {
  readonly names: readonly string[];
  readonly fields: readonly string[];
}

/** Writes values as texts; `asksOthers` is that of the scenario. */
export class CanonicalForm {
  readonly #shapes = new Map<string, Shape[]>();
  readonly #asksOthers: boolean;

  constructor(options: { readonly asksOthers: boolean }) {
    this.#asksOthers = options.asksOthers;
  }

  /** @throws Error for values other than numbers, texts, ids, bytes, and lists, maps, sets and records of them */
  textOf(value: unknown, renaming: Renaming): string {
    switch (typeof value) {
      case "number":
        return `${value}`;
      case "boolean":
        return value ? "t" : "f";
      case "undefined":
        return "_";
      case "string":
        return JSON.stringify(value);
      case "bigint":
        return `#${renaming[Number(value)] ?? value}`;
      case "object":
        return value === null ? "0" : this.#textOfObject(value, renaming);
      default:
        // A symbol or a function.
        throw new Error(`a ${typeof value} has no canonical text; leave the field out, with the reason, or hold data`);
    }
  }

  /** The omitted fields; a test checks that they exist. */
  static leftOut(): readonly { readonly kind: string; readonly field: string }[] {
    return [always, unlessAsked].flatMap((table) =>
      Object.entries(table).flatMap(([kind, fields]) => fields.map((field) => ({ kind, field }))),
    );
  }

  #textOfObject(value: object, renaming: Renaming): string {
    if (Array.isArray(value)) {
      if (value.length === 0) return "[]";
      const texts = value.map((element) => this.textOf(element, renaming));
      if (isOfMembers(value)) return `{${inOrder(texts).join(",")}}`;
      return `[${(areMessages(value) ? this.#byReceiver(value, texts, renaming) : texts).join(",")}]`;
    }
    if (value instanceof Uint8Array) return `x${Array.from(value).join(".")}`;
    if (value instanceof Map) {
      const pairs = Array.from(value, ([key, held]) => `${this.textOf(key, renaming)}:${this.textOf(held, renaming)}`);
      return `{${inOrder(pairs).join(",")}}`;
    }
    if (value instanceof Set) {
      return `{${inOrder(Array.from(value, (element) => this.textOf(element, renaming))).join(",")}}`;
    }
    const className = value.constructor.name;
    const held = value as { readonly [field: string]: unknown };
    if (hiding.includes(className)) {
      throw new Error(`a ${className} hides its fields: make them private without #, or leave its option off`);
    }
    if (className === "Inflight") return this.textOf(windowOf(held), renaming);
    let text = "(";
    const kind = className === "Object" && typeof held["type"] === "string" ? held["type"] : className;
    for (const field of this.#fieldsOf(kind, held)) text += `${this.textOf(held[field], renaming)};`;
    return `${text})`;
  }

  /** Keeps the order of messages to the same receiver, and sorts by receiver. */
  #byReceiver(
    messages: readonly { readonly to: bigint }[],
    texts: readonly string[],
    renaming: Renaming,
  ): readonly string[] {
    const receivers = messages.map(({ to }) => this.textOf(to, renaming));
    return texts
      .map((text, position) => ({ text, position, to: receivers[position] ?? "" }))
      .sort((a, b) => (a.to === b.to ? a.position - b.position : a.to < b.to ? -1 : 1))
      .map(({ text }) => text);
  }

  /** The field names in order, without the omitted ones. */
  #fieldsOf(kind: string, held: object): readonly string[] {
    const names = Object.keys(held);
    const shapes = this.#shapes.get(kind) ?? [];
    for (const shape of shapes) if (areEqual(shape.names, names)) return shape.fields;
    const out = [...(always[kind] ?? []), ...(this.#asksOthers ? [] : (unlessAsked[kind] ?? []))];
    const fields = inOrder(names.filter((name) => !out.includes(name)));
    this.#shapes.set(kind, [...shapes, { names, fields }]);
    return fields;
  }
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let position = 0; position < a.length; position++) if (a[position] !== b[position]) return false;
  return true;
}

/** The entries of the ring in order; its start and its unused cells have no effect. */
function windowOf(inflight: { readonly [field: string]: unknown }): readonly number[] {
  const { ring, start, used } = inflight;
  if (!Array.isArray(ring) || typeof start !== "number" || typeof used !== "number") {
    throw new Error("the fields of core/raft/leader/inflight.ts have changed: update its canonical form");
  }
  return Array.from({ length: used }, (_none, offset) => Number(ring[(start + offset) % ring.length]));
}

/** Whether the list has one element for each of some members, so that its order means nothing. */
function isOfMembers(list: readonly unknown[]): boolean {
  const first = list[0];
  if (typeof first === "bigint") return true;
  if (typeof first !== "object" || first === null) return false;
  return ("id" in first && typeof first.id === "bigint") || ("memberId" in first && typeof first.memberId === "bigint");
}

function areMessages(list: readonly unknown[]): list is readonly { readonly to: bigint }[] {
  const first = list[0];
  return typeof first === "object" && first !== null && "from" in first && "to" in first;
}

/** Sorted by code units, which is the same on every machine. */
const inOrder = (texts: readonly string[]): readonly string[] => texts.slice().sort((a, b) => (a < b ? -1 : 1));

/** All renamings of the ids 1..count; the first changes nothing. */
export function renamings(count: number): readonly Renaming[] {
  const ids = Array.from({ length: count }, (_none, position) => BigInt(position + 1));
  const all: Renaming[] = [];
  const extend = (chosen: readonly bigint[]): void => {
    if (chosen.length === count) all.push([0n, ...chosen]);
    for (const id of ids) if (!chosen.includes(id)) extend([...chosen, id]);
  };
  extend([]);
  return all;
}
