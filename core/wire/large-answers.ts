/*
 * Encodes answers with long lists in slices: ranges, deletes, transactions, watch events and the keys of a lease.
 * Encoding 300,000 key-values in one step would take a quarter of a second. The bytes are the same as those of the
 * generated code. A first pass computes the lengths, which precede each message; a second one writes.
 */

import { toBinary } from "@bufbuild/protobuf";
import { unreachable } from "../assert.ts";
import { ByteWriter, varintLength } from "../bytes/byte-io.ts";
import { clusterIdOf, memberIdOf, termOf } from "../ids.ts";
import { numberLength } from "../mvcc/key-value.ts";
import type { Answer, Header, KeyValue, RangeAnswer, TxnResponse, WatchEvent, WatchReply } from "../request.ts";
import type { Sliced } from "../sliced.ts";
import { LeaseTimeToLiveResponseSchema, WatchResponseSchema } from "./gen/etcdserverpb/rpc_pb.ts";
import { bytesField, headerLength, keyValueLength, writeHeader, writeKeyValue, writeNumber } from "./kv-fast.ts";
import { leaseTimeToLiveAnswerToWire } from "./lease.ts";
import { watchReplyToWire } from "./watch.ts";

/**
 * Smaller answers are encoded in one step. Copying few large values is fast, and only encoded answers count towards the
 * memory that clients may use.
 */
const smallItemsMax = 256;
const smallBytesMax = 4 * 1024 * 1024;
/** Lower, because one step may send the same events to many watches. */
const smallEventsMax = 32;
const itemsPerPiece = 64;
/** Encoding a key-value takes about an eighth of the time that reading it takes. */
const costPerPiece = itemsPerPiece / 8;

type KvAnswer = TxnResponse["answer"];

/** Returns undefined when the answer is small. */
export function encodeKvSliced(header: Header, answer: KvAnswer): Sliced<Uint8Array> | undefined {
  return weightOf(answer) > 1 ? encode(answerParts(header, answer)) : undefined;
}

/** Encodes a RangeStreamResponse. Only the last one of a stream has a header. */
export function* encodeRangePage(header: Header | undefined, answer: RangeAnswer): Sliced<Uint8Array> {
  return yield* write([messagePart(1, yield* answerParts(header, answer))]);
}

/** Returns undefined when the reply is small. */
export function encodeWatchSliced(reply: WatchReply): Sliced<Uint8Array> | undefined {
  if (reply.events.length <= smallEventsMax) return undefined;
  const start = toBinary(WatchResponseSchema, watchReplyToWire({ ...reply, events: [] }));
  return withList(start, listPart(reply.events, eventLength, writeEvent));
}

/** Returns undefined when the answer is small. */
export function encodeLeaseKeysSliced(
  header: Header,
  answer: Extract<Answer, { readonly type: "leaseTimeToLive" }>,
): Sliced<Uint8Array> | undefined {
  if (answer.keys.length <= smallItemsMax) return undefined;
  const start = toBinary(LeaseTimeToLiveResponseSchema, leaseTimeToLiveAnswerToWire({ ...answer, keys: [] }, header));
  const writeKey = (writer: ByteWriter, key: Uint8Array): void => {
    writer.byte(bytesField(5));
    writer.byteString(key);
  };
  return withList(
    start,
    listPart(answer.keys, (key) => key.length, writeKey),
  );
}

/** Size of an answer as a multiple of the largest small one. */
function weightOf(answer: KvAnswer): number {
  if (answer.type === "txn") return answer.responses.reduce((sum, inner) => sum + weightOf(inner.answer), 0);
  const keyValues = keyValuesOf(answer);
  let bytes = 0;
  if (keyValues.length <= smallItemsMax) for (const { key, value } of keyValues) bytes += key.length + value.length;
  return Math.max(keyValues.length / smallItemsMax, bytes / smallBytesMax);
}

function keyValuesOf(answer: Exclude<KvAnswer, { readonly type: "txn" }>): readonly KeyValue[] {
  if (answer.type === "put") return answer.prevKv === undefined ? [] : [answer.prevKv];
  return answer.type === "range" ? answer.keyValues : answer.prevKvs;
}

// ---- messages --------------------------------------------------------------------------------------------------

/** Field numbers in ResponseOp. */
const responseFields = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;

function* answerParts(header: Header | undefined, answer: KvAnswer): Sliced<readonly Part[]> {
  const start = header === undefined ? [] : [smallPart(headerLength(header), (writer) => writeHeader(writer, header))];
  switch (answer.type) {
    case "range":
      return [
        ...start,
        yield* keyValuesPart(2, answer.keyValues),
        numberPart(3, Number(answer.more)),
        numberPart(4, answer.count),
      ];
    case "put":
      return [...start, yield* keyValuesPart(2, keyValuesOf(answer))];
    case "deleteRange":
      return [...start, numberPart(2, answer.deleted), yield* keyValuesPart(3, answer.prevKvs)];
    case "txn": {
      const parts = [...start, numberPart(2, Number(answer.succeeded))];
      for (const { revision, answer: inner } of answer.responses) {
        // Headers within a transaction contain only a revision.
        const innerHeader = { clusterId: clusterIdOf(0n), memberId: memberIdOf(0n), revision, raftTerm: termOf(0) };
        parts.push(messagePart(3, [messagePart(responseFields[inner.type], yield* answerParts(innerHeader, inner))]));
      }
      return parts;
    }
    default:
      return unreachable(answer);
  }
}

const keyValuesPart = (field: number, keyValues: readonly KeyValue[]): Sliced<Part> =>
  listPart(keyValues, keyValueLength, (writer, keyValue) => writeKeyValue(writer, keyValue, field));

const eventLength = ({ type, keyValue, prevKv }: WatchEvent): number =>
  numberLength(Number(type === "delete")) +
  fieldLength(keyValueLength(keyValue)) +
  (prevKv === undefined ? 0 : fieldLength(keyValueLength(prevKv)));

function writeEvent(writer: ByteWriter, event: WatchEvent): void {
  writer.byte(bytesField(11));
  writer.varint(eventLength(event));
  writeNumber(writer, 1, Number(event.type === "delete"));
  writeKeyValue(writer, event.keyValue, 2);
  if (event.prevKv !== undefined) writeKeyValue(writer, event.prevKv, 3);
}

// ---- parts of messages -----------------------------------------------------------------------------------------

/** Fields whose encoded length is known. `write` returns the costs of its pieces. */
interface Part {
  readonly length: number;
  write(writer: ByteWriter): Iterable<number>;
}

function* encode(parts: Sliced<readonly Part[]>): Sliced<Uint8Array> {
  return yield* write(yield* parts);
}

/** Completes a message whose last field is the list. */
function* withList(start: Uint8Array, list: Sliced<Part>): Sliced<Uint8Array> {
  const writeStart = (writer: ByteWriter): void => {
    for (const byte of start) writer.byte(byte);
  };
  return yield* write([smallPart(start.length, writeStart), yield* list]);
}

function* write(parts: readonly Part[]): Sliced<Uint8Array> {
  const writer = new ByteWriter(new Uint8Array(lengthOf(parts) + spareBytes));
  for (const part of parts) yield* part.write(writer);
  return writer.finish();
}

/** The writer needs space for the longest number before it writes one. Otherwise it copies everything to grow. */
const spareBytes = 16;

const lengthOf = (parts: readonly Part[]): number => parts.reduce((sum, { length }) => sum + length, 0);

/** With the tag and the length of the field. */
const fieldLength = (length: number): number => 1 + varintLength(length) + length;

const smallPart = (length: number, writeAll: (writer: ByteWriter) => void): Part => ({
  length,
  write(writer) {
    writeAll(writer);
    return [];
  },
});

const numberPart = (field: number, value: number): Part =>
  smallPart(numberLength(value), (writer) => writeNumber(writer, field, value));

const messagePart = (field: number, parts: readonly Part[]): Part => ({
  length: fieldLength(lengthOf(parts)),
  *write(writer) {
    writer.byte(bytesField(field));
    writer.varint(lengthOf(parts));
    for (const part of parts) yield* part.write(writer);
  },
});

/** @param itemLength without the tag and the length of the field, which `writeItem` writes too */
function* listPart<Item>(
  items: readonly Item[],
  itemLength: (item: Item) => number,
  writeItem: (writer: ByteWriter, item: Item) => void,
): Sliced<Part> {
  let length = 0;
  let count = 0;
  for (const item of items) {
    length += fieldLength(itemLength(item));
    if (count++ % itemsPerPiece === 0) yield costPerPiece;
  }
  return {
    length,
    *write(writer) {
      let pieceEnd = writer.length + smallBytesMax;
      let written = 0;
      for (const item of items) {
        writeItem(writer, item);
        if (written++ % itemsPerPiece !== 0 && writer.length < pieceEnd) continue;
        yield costPerPiece;
        pieceEnd = writer.length + smallBytesMax;
      }
    },
  };
}
