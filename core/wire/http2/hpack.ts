/*
 * Decodes and encodes header blocks. Decoding supports all of HPACK. Encoding uses only literals, so that a block can
 * be encoded once and sent on any connection. Source: RFC 7541.
 */
import { bytesOfText, equalBytes, textOfBytes } from "../../bytes/bytes.ts";
import { huffmanText } from "./huffman.ts";

/** Header values by name, including pseudo-headers. Repeated headers are joined by ", ". */
export interface HeaderMap {
  readonly [name: string]: string | undefined;
}

/** A decoded header block. */
export interface HeaderBlock {
  readonly headers: HeaderMap;
  /** Why the request is malformed, if it is. The connection stays usable. */
  readonly malformed: string | undefined;
  /**
   * Size by RFC 9113 §6.5.2: names, values and 32 bytes for each header.
   */
  readonly listBytes: number;
  /** The list is too long, and its last headers are missing in `headers`. */
  readonly isCut: boolean;
}

/** The block cannot be decoded, and neither can later ones on this connection. */
export class HpackError extends Error {
  override readonly name = "HpackError";
}

interface Field {
  readonly name: string;
  readonly value: string;
}

const staticTable: readonly Field[] = [
  ...fieldsOf(":authority", ":method GET|POST", ":path /|/index.html", ":scheme http|https"),
  ...fieldsOf(":status 200|204|206|304|400|404|500", "accept-charset", "accept-encoding gzip, deflate"),
  ...fieldsOf("accept-language", "accept-ranges", "accept", "access-control-allow-origin", "age", "allow"),
  ...fieldsOf("authorization", "cache-control", "content-disposition", "content-encoding", "content-language"),
  ...fieldsOf("content-length", "content-location", "content-range", "content-type", "cookie", "date", "etag"),
  ...fieldsOf("expect", "expires", "from", "host", "if-match", "if-modified-since", "if-none-match", "if-range"),
  ...fieldsOf("if-unmodified-since", "last-modified", "link", "location", "max-forwards", "proxy-authenticate"),
  ...fieldsOf("proxy-authorization", "range", "referer", "refresh", "retry-after", "server", "set-cookie"),
  ...fieldsOf("strict-transport-security", "transfer-encoding", "user-agent", "vary", "via", "www-authenticate"),
];

/** Parses "name value|value" into one field for each value. */
function fieldsOf(...rows: readonly string[]): Field[] {
  return rows.flatMap((row) => {
    const space = row.indexOf(" ");
    const name = space < 0 ? row : row.slice(0, space);
    return (space < 0 ? "" : row.slice(space + 1)).split("|").map((value) => ({ name, value }));
  });
}

/** Size of the dynamic table for clients: the default of the protocol. */
const tableBytesMax = 4_096;
const fieldOverheadBytes = 32;
/**
 * A list above 64 KiB may be at most 16 times as long as its block. A short block can refer to a long entry of the table
 * thousands of times, which costs the client nothing.
 */
const freeListBytes = 64 * 1024;
const growthMax = 16;
/** Larger blocks are not kept for a comparison with the next one. */
const keptBlockBytesMax = 16 * 1024;
const sizeOf = ({ name, value }: Field): number => name.length + value.length + fieldOverheadBytes;

/** Decodes the blocks of one connection, in order. */
export class HpackDecoder {
  readonly #listBytesMax: number;
  /** The dynamic table, newest entry first. */
  #table: Field[] = [];
  #tableBytes = 0;
  #tableBytesMax = tableBytesMax;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The last block, if it did not change the table. An identical block then has the same meaning. */
  #last: { readonly bytes: Uint8Array; readonly block: HeaderBlock } | undefined;

  /** @param listBytesMax maximum decoded size of a block. Further fields are dropped. */
  constructor(listBytesMax: number) {
    this.#listBytesMax = listBytesMax;
  }

  /** @throws HpackError */
  decode(bytes: Uint8Array): HeaderBlock {
    const last = this.#last;
    if (last !== undefined && equalBytes(last.bytes, bytes)) return last.block;
    this.#bytes = bytes;
    this.#at = 0;
    let changesTable = false;
    const builder = new BlockBuilder(Math.min(this.#listBytesMax, freeListBytes + growthMax * bytes.length));
    while (this.#at < bytes.length) {
      const first = bytes[this.#at] as number;
      if (first >= 0x80) builder.add(this.#entry(this.#integer(7)));
      else if (first >= 0x40) {
        const field = this.#literal(6);
        changesTable = true;
        this.#insert(field);
        builder.add(field);
      } else if (first >= 0x20) {
        if (builder.listBytes > 0) throw new HpackError("a table size update follows a field");
        changesTable = true;
        this.#resize(this.#integer(5));
      } else builder.add(this.#literal(4));
    }
    const block = builder.finish();
    const isKept = !changesTable && bytes.length <= keptBlockBytesMax;
    this.#last = isKept ? { bytes, block } : undefined;
    return block;
  }

  #entry(index: number): Field {
    const field = index <= staticTable.length ? staticTable[index - 1] : this.#table[index - staticTable.length - 1];
    if (field === undefined) throw new HpackError(`there is no entry ${index} in the table`);
    return field;
  }

  #literal(prefixBits: number): Field {
    const index = this.#integer(prefixBits);
    const name = index === 0 ? this.#text() : this.#entry(index).name;
    return { name, value: this.#text() };
  }

  #insert(field: Field): void {
    this.#table.unshift(field);
    this.#tableBytes += sizeOf(field);
    this.#evict();
  }

  #resize(bytesMax: number): void {
    if (bytesMax > tableBytesMax) throw new HpackError(`a table of ${bytesMax} bytes is more than was allowed`);
    this.#tableBytesMax = bytesMax;
    this.#evict();
  }

  #evict(): void {
    while (this.#tableBytes > this.#tableBytesMax) {
      const oldest = this.#table.pop();
      if (oldest === undefined) break;
      this.#tableBytes -= sizeOf(oldest);
    }
  }

  #integer(prefixBits: number): number {
    const mask = 2 ** prefixBits - 1;
    let value = (this.#bytes[this.#at++] ?? 0) & mask;
    if (value < mask) return value;
    for (let factor = 1; factor <= 128 ** 3; factor *= 128) {
      const next = this.#bytes[this.#at++];
      if (next === undefined) break;
      value += (next & 0x7f) * factor;
      if (next < 0x80) return value;
    }
    throw new HpackError("a number in a header block does not end");
  }

  #text(): string {
    const first = this.#bytes[this.#at];
    if (first === undefined) throw new HpackError("a header block ends in the middle of a field");
    const length = this.#integer(7);
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new HpackError("a string exceeds its header block");
    const bytes = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    const text = first >= 0x80 ? huffmanText(bytes) : textOfBytes(bytes);
    if (text === undefined) throw new HpackError("a string in a header block has an invalid Huffman code");
    return text;
  }
}

/** Headers that belong to a connection, not to a request: RFC 9113 §8.2.2. */
const forbidden: ReadonlySet<string> = new Set([
  ...["connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade"],
]);
const requestPseudo: ReadonlySet<string> = new Set([":method", ":scheme", ":path", ":authority", ":protocol"]);

/** Collects the fields of a block and checks them. */
class BlockBuilder {
  readonly #headers: { [name: string]: string | undefined } = Object.create(null);
  readonly #listBytesMax: number;
  #hasRegular = false;
  #malformed: string | undefined;
  listBytes = 0;

  constructor(listBytesMax: number) {
    this.#listBytesMax = listBytesMax;
  }

  add(field: Field): void {
    this.listBytes += sizeOf(field);
    if (this.listBytes > this.#listBytesMax) return;
    const { name, value } = field;
    const known = this.#headers[name];
    if (name.charCodeAt(0) === 58) {
      if (known !== undefined || this.#hasRegular || !requestPseudo.has(name))
        this.#malformed ??= `${name} is misplaced`;
    } else {
      this.#hasRegular = true;
      if (name === "" || /[A-Z\0-\x20\x7f]/.test(name)) this.#malformed ??= "a header's name is not in lower case";
      if (forbidden.has(name)) this.#malformed ??= `${name} is not allowed in HTTP/2`;
      if (name === "te" && value !== "trailers") this.#malformed ??= "te has a value other than trailers";
    }
    this.#headers[name] = known === undefined ? value : `${known}, ${value}`;
  }

  finish(): HeaderBlock {
    const { listBytes } = this;
    return { headers: this.#headers, malformed: this.#malformed, listBytes, isCut: listBytes > this.#listBytesMax };
  }
}

/**
 * Encodes headers as literals that do not change the dynamic table.
 *
 * @param headers with names in lower case
 */
export function encodeHeaders(headers: readonly (readonly [name: string, value: string])[]): Uint8Array {
  const bytes: number[] = [];
  for (const [name, value] of headers) {
    const index = staticTable.findIndex((field) => field.name === name && field.value === value) + 1;
    if (index > 0) {
      bytes.push(0x80 | index);
      continue;
    }
    bytes.push(0);
    pushText(bytes, name);
    pushText(bytes, value);
  }
  return new Uint8Array(bytes);
}

function pushText(bytes: number[], text: string): void {
  const coded = bytesOfText(text);
  let rest = coded.length - 127;
  if (rest < 0) bytes.push(coded.length);
  else {
    bytes.push(127);
    for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
    bytes.push(rest);
  }
  for (const byte of coded) bytes.push(byte);
}
