/*
 * Requests and answers as plain data with etcd's field names, for generating, comparing and printing. Bytes are latin1
 * text, 64-bit integers are numbers or bigints, a oneof member has its own name, and unset fields are absent. Requests
 * can contain references to values that are known only during the run. In answers, values that each server chooses
 * itself are replaced by their meaning.
 */
import {
  create,
  type DescField,
  type DescMessage,
  fromBinary,
  isFieldSet,
  type Message,
  type MessageInitShape,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import { bytesOfText, textOfBytes } from "../../../../core/bytes/bytes.ts";

export type Plain = string | number | bigint | boolean | readonly Plain[] | { readonly [field: string]: Plain };

/** A number that differs between servers or over time. */
export type Reference =
  /** Latest known revision plus this number. */
  | { readonly current: number }
  /** Last compacted revision plus this number. */
  | { readonly compacted: number }
  /** Start revision of the sequence plus this number. */
  | { readonly base: number }
  /** Last known modification revision of that key; 0 if unknown. */
  | { readonly modOf: string }
  | { readonly createOf: string }
  /** Id of the lease that the server chose for the grant with this number. */
  | { readonly granted: number }
  /** Id of the added member with this number. */
  | { readonly added: number }
  /** The server's own member id. */
  | { readonly self: true };

export type Resolve = (reference: Reference) => bigint;
const referenceNames = new Set(["current", "compacted", "base", "modOf", "createOf", "granted", "added", "self"]);

export function encodePlain(schema: DescMessage, plain: Plain, resolve: Resolve): Uint8Array {
  return toBinary(schema, messageOf(schema, plain, resolve));
}

function messageOf(schema: DescMessage, plain: Plain, resolve: Resolve): Message {
  if (!isRecord(plain)) throw new Error(`${schema.typeName} is made of fields, not of ${String(plain)}`);
  const init: { [name: string]: unknown } = {};
  for (const [name, value] of Object.entries(plain)) {
    const field = schema.field[name];
    if (field === undefined) throw new Error(`${schema.typeName} has no field ${name}`);
    const made = fieldOf(field, value, resolve);
    if (field.oneof === undefined) init[name] = made;
    else init[field.oneof.localName] = { case: name, value: made };
  }
  return create(schema, init as MessageInitShape<DescMessage>);
}

function fieldOf(field: DescField, value: Plain, resolve: Resolve): unknown {
  if (field.fieldKind === "list") {
    if (!Array.isArray(value)) throw new Error(`${field.name} is a list`);
    const items: readonly Plain[] = value;
    return items.map((item) => elementOf(field.scalar, field.message, item, resolve));
  }
  return elementOf(field.scalar, field.message, value, resolve);
}

function elementOf(
  scalar: ScalarType | undefined,
  message: DescMessage | undefined,
  value: Plain,
  resolve: Resolve,
): unknown {
  if (message !== undefined) return messageOf(message, value, resolve);
  if (scalar === ScalarType.BYTES) return bytesOfText(String(value));
  if (scalar !== ScalarType.INT64 && scalar !== ScalarType.UINT64) return value;
  const number = isReference(value) ? resolve(value) : BigInt(String(value));
  return scalar === ScalarType.INT64 ? BigInt.asIntN(64, number) : BigInt.asUintN(64, number);
}

const isRecord = (value: Plain): value is { readonly [field: string]: Plain } =>
  typeof value === "object" && !Array.isArray(value);

const isReference = (value: unknown): value is Reference => {
  if (typeof value !== "object" || value === null) return false;
  const [name] = Object.keys(value);
  return name !== undefined && referenceNames.has(name);
};

/** Replaces a value of an answer by its meaning, or returns it unchanged. */
export interface Meaning {
  integer(field: string, owner: string, value: bigint): Plain;
  bytes(value: string): Plain;
  text(field: string, value: string): Plain;
}

export function decodePlain(schema: DescMessage, bytes: Uint8Array, meaning: Meaning): Plain {
  return plainOf(schema, fromBinary(schema, bytes), meaning);
}

function plainOf(schema: DescMessage, message: Message, meaning: Meaning): Plain {
  const plain: { [field: string]: Plain } = {};
  const values = message as unknown as { readonly [name: string]: unknown };
  for (const field of schema.fields) {
    if (!isFieldSet(message, field)) continue;
    const oneof =
      field.oneof === undefined ? undefined : (values[field.oneof.localName] as { readonly value: unknown });
    const value = oneof === undefined ? values[field.localName] : oneof.value;
    plain[field.localName] = Array.isArray(value)
      ? value.map((item: unknown) => plainElement(field, item, meaning))
      : plainElement(field, value, meaning);
  }
  return plain;
}

function plainElement(field: DescField, value: unknown, meaning: Meaning): Plain {
  if (value instanceof Uint8Array) return meaning.bytes(textOfBytes(value));
  if (typeof value === "bigint") return meaning.integer(field.localName, field.parent.name, value);
  if (typeof value === "string") return meaning.text(field.localName, value);
  if (typeof value === "number" || typeof value === "boolean") return value;
  if (field.message === undefined) throw new Error(`${field.name} holds what no field of etcd's holds`);
  return plainOf(field.message, value as Message, meaning);
}

/** One line of JSON; bigints end with n. */
export const printed = (value: unknown): string =>
  JSON.stringify(value, (_name, part: unknown) => (typeof part === "bigint" ? `${part}n` : part)) ?? "undefined";
