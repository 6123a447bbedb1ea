/*
 * Reads the fields of a protobuf message by number, for messages without generated code.
 */

import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { messageOf } from "../../core/text.ts";

/** A varint as an unsigned number, or the bytes of any other field. */
export type ProtoValue = bigint | Uint8Array;

export class ProtoError extends Error {
  override readonly name = "ProtoError";
}

export class ProtoFields {
  /** All values of each field that is present. */
  readonly byNumber = new Map<number, ProtoValue[]>();

  /** @throws ProtoError if the value is not a message */
  constructor(message: ProtoValue) {
    const reader = new BinaryReader(bytesOfValue(message));
    try {
      while (reader.pos < reader.len) {
        const [number, type] = reader.tag();
        const values = this.byNumber.get(number) ?? [];
        this.byNumber.set(number, values);
        if (type === WireType.Varint) values.push(BigInt(reader.uint64()));
        else values.push(type === WireType.LengthDelimited ? reader.bytes() : reader.skip(type, number));
      }
    } catch (error) {
      throw new ProtoError(`invalid protobuf: ${messageOf(error)}`);
    }
  }

  all(number: number): readonly ProtoValue[] {
    return this.byNumber.get(number) ?? [];
  }

  // An absent field has its default value. A field of another type causes a ProtoError.

  integer(number: number): bigint {
    return integerOfValue(this.all(number).at(-1) ?? 0n);
  }
  integers(number: number): bigint[] {
    return this.all(number).map(integerOfValue);
  }
  count(number: number): number {
    return Number(this.integer(number));
  }
  bytes(number: number): Buffer {
    return bytesOfValue(this.all(number).at(-1) ?? new Uint8Array());
  }
  text(number: number): string {
    return this.bytes(number).toString();
  }
  message(number: number): ProtoFields {
    return new ProtoFields(this.bytes(number));
  }
}

export function integerOfValue(value: ProtoValue): bigint {
  if (typeof value !== "bigint") throw new ProtoError("invalid protobuf: bytes instead of a number");
  return value;
}

export function bytesOfValue(value: ProtoValue): Buffer {
  if (typeof value === "bigint") throw new ProtoError("invalid protobuf: a number instead of bytes");
  return Buffer.from(value.buffer, value.byteOffset, value.length);
}
