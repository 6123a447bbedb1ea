/*
 * Gives the HTTP/2 code of `core/wire/http2` Node's pool of buffers and its zlib.
 */
import { gunzipSync, inflateSync } from "node:zlib";
import type { Allocate } from "../../../core/wire/http2/buffers.ts";
import { type Encoding, MessageReader, type Unpack } from "../../../core/wire/http2/messages.ts";

export const pooled: Allocate = (length) => Buffer.allocUnsafe(length);

const unpackers: { readonly [Each in Encoding]: Unpack | undefined } = {
  identity: undefined,
  gzip: (bytes, maxOutputLength) => gunzipSync(bytes, { maxOutputLength }),
  deflate: (bytes, maxOutputLength) => inflateSync(bytes, { maxOutputLength }),
};

export const messageReaderOf = (
  bytesMax: number,
  encoding: Encoding,
  take: (message: Uint8Array) => void,
): MessageReader => new MessageReader({ bytesMax, unpack: unpackers[encoding], allocate: pooled }, take);
