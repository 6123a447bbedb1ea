/*
 * Converts an encoded protobuf message to proto3 JSON text, piece by piece. The protobuf runtime builds the whole JSON
 * value in one step, so a large answer would block the member. The text is the same.
 * Source: proto3 JSON mapping, with the original field names as in etcd's gateway.
 */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import type { Sliced } from "../../../../core/index.ts";

/** Characters of text in one piece, about. */
const pieceLength = 64 * 1024;

/** Returns the text in pieces, because one string cannot be longer than 512 MiB. */
export function jsonOf(message: DescMessage, bytes: Uint8Array): Sliced<Buffer[]> {
  return new JsonText(bytes).convert(message);
}

class JsonText {
  readonly #bytes: Uint8Array;
  #at = 0;
  readonly #pieces: Buffer[] = [];
  #text = "";

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  *convert(message: DescMessage): Sliced<Buffer[]> {
    yield* this.#message(message, this.#bytes.length);
    this.#endPiece();
    return this.#pieces;
  }

  /** Fields are encoded in the order of their numbers, so the items of a list follow each other. */
  *#message(message: DescMessage, end: number): Sliced<void> {
    this.#text += "{";
    let previous: DescField | undefined;
    while (this.#at < end) {
      const tag = Number(this.#varint());
      const field = fieldsOf(message).get(tag >>> 3);
      if (field === undefined) throw new Error(`${message.typeName} has no field ${tag >>> 3}`);
      const isList = field.fieldKind === "list";
      if (field === previous) this.#text += ",";
      else this.#text += `${endOf(previous)}${previous === undefined ? "" : ","}"${field.name}":${isList ? "[" : ""}`;
      previous = field;
      if (field.message !== undefined) {
        const length = Number(this.#varint());
        yield* this.#message(field.message, this.#at + length);
      } else if ((tag & 7) === lengthDelimited && !isText(field)) this.#packed(field);
      else this.#text += this.#value(field);
      if (this.#text.length >= pieceLength) {
        this.#endPiece();
        yield 1;
      }
    }
    this.#text += `${endOf(previous)}}`;
  }

  /** Numbers of a list in one field. */
  #packed(field: DescField): void {
    const length = Number(this.#varint());
    const values: string[] = [];
    for (const end = this.#at + length; this.#at < end;) values.push(this.#value(field));
    this.#text += values.join(",");
  }

  #value(field: DescField): string {
    if (field.fieldKind === "enum" || (field.fieldKind === "list" && field.listKind === "enum")) {
      const number = Number(this.#varint());
      return JSON.stringify(field.enum.value[number]?.name ?? number);
    }
    const type = field.scalar;
    switch (type) {
      case ScalarType.BYTES: {
        const { buffer, byteOffset } = this.#bytes;
        const length = Number(this.#varint());
        const text = Buffer.from(buffer, byteOffset + this.#at, length).toString("base64");
        this.#at += length;
        return `"${text}"`;
      }
      case ScalarType.STRING: {
        const length = Number(this.#varint());
        const text = Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset + this.#at, length).toString();
        this.#at += length;
        return JSON.stringify(text);
      }
      case ScalarType.BOOL:
        return this.#varint() === 0 ? "false" : "true";
      case ScalarType.INT32:
        return `${BigInt.asIntN(32, BigInt(this.#varint()))}`;
      case ScalarType.UINT32:
        return `${this.#varint()}`;
      case ScalarType.INT64:
        return `"${BigInt.asIntN(64, BigInt(this.#varint()))}"`;
      case ScalarType.UINT64:
        return `"${this.#varint()}"`;
      default:
        throw new Error(`${field} has a type that etcd's API does not use`);
    }
  }

  /** A number below 2^49, else a bigint. */
  #varint(): number | bigint {
    let value = 0;
    let scale = 1;
    const start = this.#at;
    for (let count = 0; count < 7; count++) {
      const byte = this.#bytes[this.#at++] as number;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
    let wide = 0n;
    this.#at = start;
    for (let shift = 0n; ; shift += 7n) {
      const byte = this.#bytes[this.#at++] as number;
      wide |= BigInt(byte & 127) << shift;
      if (byte < 128) return wide;
    }
  }

  #endPiece(): void {
    if (this.#text !== "") this.#pieces.push(Buffer.from(this.#text));
    this.#text = "";
  }
}

const lengthDelimited = 2;
const isText = ({ scalar }: DescField): boolean => scalar === ScalarType.BYTES || scalar === ScalarType.STRING;
const endOf = (field: DescField | undefined): string => (field?.fieldKind === "list" ? "]" : "");

const fieldsByNumber = new WeakMap<DescMessage, ReadonlyMap<number, DescField>>();

function fieldsOf(message: DescMessage): ReadonlyMap<number, DescField> {
  let fields = fieldsByNumber.get(message);
  if (fields === undefined) {
    fields = new Map(message.fields.map((field) => [field.number, field]));
    fieldsByNumber.set(message, fields);
  }
  return fields;
}
