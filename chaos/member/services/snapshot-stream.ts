/*
 * Sends the backend as a bbolt file without storing it: the disk may have no space for a second copy. Each message
 * contains the remaining size, and the first pages refer to the rest. The file is therefore generated twice from one
 * view: the first time only for its size and first pages, the second time to send it. Source: etcd v3 API, Maintenance.
 */
import { createHash } from "node:crypto";
import { assert, type BackendView, ByteWriter, type Configuration, emptyBytes } from "../../../core/index.ts";
import { writeEtcdFile } from "../backend/etcd-backend.ts";
import { snapshotVersion } from "../version.ts";
import { ClientGone } from "./client.ts";

/** As in etcd, only the last part of the file is shorter. */
const blobBytes = 32 * 1024;

export interface SnapshotReceiver {
  /** Takes an encoded SnapshotResponse. Resolves when it has left this process. */
  readonly send: (response: Uint8Array) => Promise<void>;
  readonly isGone: () => boolean;
}

export async function sendSnapshot(
  view: BackendView,
  configuration: Configuration,
  { send, isGone }: SnapshotReceiver,
): Promise<void> {
  const checkClient = (): void => {
    if (isGone()) throw new ClientGone();
  };
  let firstPages = emptyBytes;
  const keepFirst = (pages: Uint8Array, position: number): void => {
    if (position === 0) firstPages = pages;
  };
  const sizeBytes = await writeEtcdFile(view, { write: keepFirst, isMeasuring: true }, configuration, checkClient);
  const responses = new Responses(sizeBytes);
  responses.add(firstPages);
  const addOthers = (pages: Uint8Array, position: number): void => {
    if (position > 0) responses.add(pages);
  };
  const sendWaiting = async (): Promise<void> => {
    await Promise.all(responses.take().map(send));
    checkClient();
  };
  await writeEtcdFile(view, { write: addOthers }, configuration, sendWaiting);
  responses.finish();
  await sendWaiting();
}

/** Divides a file into encoded responses, and adds one with its hash. */
class Responses {
  readonly #hash = createHash("sha256");
  readonly #blob = new Uint8Array(blobBytes);
  #blobUsed = 0;
  #remainingBytes: number;
  #waiting: Uint8Array[] = [];

  constructor(sizeBytes: number) {
    this.#remainingBytes = sizeBytes;
  }

  add(bytes: Uint8Array): void {
    this.#hash.update(bytes);
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + blobBytes - this.#blobUsed);
      this.#blob.set(part, this.#blobUsed);
      this.#blobUsed += part.length;
      at += part.length;
      if (this.#blobUsed === blobBytes) this.#endBlob();
    }
  }

  finish(): void {
    if (this.#blobUsed > 0) this.#endBlob();
    assert(this.#remainingBytes === 0, "both passes over a view give the same file", this.#remainingBytes);
    this.#waiting.push(encodeResponse(0, this.#hash.digest()));
  }

  take(): readonly Uint8Array[] {
    return this.#waiting.splice(0);
  }

  #endBlob(): void {
    this.#remainingBytes -= this.#blobUsed;
    this.#waiting.push(encodeResponse(this.#remainingBytes, this.#blob.subarray(0, this.#blobUsed)));
    this.#blobUsed = 0;
  }
}

/** Field number and wire type of the fields of SnapshotResponse. */
const tags = { remainingBytes: 0x10, blob: 0x1a, version: 0x22 } as const;

/** The protobuf library would copy the blob twice. */
function encodeResponse(remainingBytes: number, blob: Uint8Array): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(blob.length + 64));
  if (remainingBytes > 0) {
    writer.byte(tags.remainingBytes);
    writer.varint(remainingBytes);
  }
  writer.byte(tags.blob);
  writer.byteString(blob);
  writer.byte(tags.version);
  writer.text(snapshotVersion);
  return writer.finish();
}
