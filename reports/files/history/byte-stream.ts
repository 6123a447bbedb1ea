/*
 * Turns the bytes of a history file or stream into its plain bytes, piece by piece. Node reads gzip and zstd; xz and
 * bzip2 need the program of that name. The first bytes identify the kind, so standard input works like a file.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { pipeline, Readable, type Transform } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { messageOf } from "../../../core/text.ts";
import { UsageError } from "../../host/exit-code.ts";

const programs = { gzip: "\x1f\x8b", zstd: "\x28\xb5\x2f\xfd", xz: "\xfd7zXZ\0", bzip2: "BZh" };
/** Endings of the files that a directory may contain instead of a plain one. */
export const compressedEndings: readonly string[] = [".gz", ".zst", ".xz", ".bz2"];

/** Small enough that V8 frees the text of a piece with its young objects. */
export const pieceBytes = 65_536;
/** Applies after decompression. It keeps all positions in a history below 2^30. */
export const historyBytesMax: number = 2 ** 31;

export const tooLarge = (name: string): UsageError =>
  new UsageError(`${name} is too large: the limit for a history is 2 GiB; split it by keys, or record a shorter test`);

/**
 * The first piece has at least {@link pieceBytes}, unless it is the only one.
 *
 * @throws UsageError for damaged data, archives, binary formats, and more than {@link historyBytesMax}
 */
export async function* plainBytesOf(name: string, source: AsyncIterable<Uint8Array | string>): AsyncGenerator<Buffer> {
  let bytes = 0;
  // A server may compress a compressed file again.
  for await (const piece of withLongHead(unpacked(name, unpacked(name, source)))) {
    if (bytes === 0) refuseBinary(name, piece);
    bytes += piece.length;
    if (bytes > historyBytesMax) throw tooLarge(name);
    yield piece;
  }
}

const has = (bytes: Buffer, magic: string, at = 0): boolean =>
  bytes.toString("latin1", at, at + magic.length) === magic;

function refuseBinary(name: string, head: Buffer): void {
  if (has(head, "PK\x03\x04") || has(head, "ustar\0", 257) || has(head, "ustar  \0", 257)) {
    throw new UsageError(`${name} is an archive; unpack it and give the directory`);
  }
  if (has(head, "JEPSEN")) throw new UsageError(`${name} is Jepsen's binary format; give the history.edn beside it`);
}

async function* withLongHead(source: AsyncIterable<Uint8Array | string>): AsyncGenerator<Buffer> {
  let head: Buffer[] | undefined = [];
  let headBytes = 0;
  for await (const piece of source) {
    const bytes =
      typeof piece === "string" ? Buffer.from(piece) : Buffer.from(piece.buffer, piece.byteOffset, piece.length);
    if (head === undefined) {
      yield bytes;
      continue;
    }
    head.push(bytes);
    headBytes += bytes.length;
    if (headBytes < pieceBytes) continue;
    yield Buffer.concat(head);
    head = undefined;
  }
  if (head !== undefined && headBytes > 0) yield Buffer.concat(head);
}

/** Passes on bytes that are not compressed. */
async function* unpacked(name: string, source: AsyncIterable<Uint8Array | string>): AsyncGenerator<Buffer> {
  const pieces = withLongHead(source);
  try {
    const { done, value: head } = await pieces.next();
    if (done === true) return;
    const all = (async function* () {
      yield head;
      yield* pieces;
    })();
    const program = Object.entries(programs).find(([, magic]) => has(head, magic))?.[0];
    yield* program === undefined ? all : decompressed(name, Readable.from(all, { objectMode: false }), program);
  } finally {
    await pieces.return(undefined);
  }
}

async function* decompressed(name: string, input: Readable, program: string): AsyncGenerator<Buffer> {
  try {
    const decoder = decoderOf(program);
    // The stream that is read reports every error of the pipeline.
    yield* decoder === undefined ? outputOf(program, input) : pipeline(input, decoder, () => undefined);
  } catch (cause) {
    if (cause instanceof UsageError) throw cause;
    const isMissing = cause instanceof Error && "code" in cause && cause.code === "ENOENT";
    if (isMissing) throw new UsageError(`${name} is compressed with ${program}; install that program`);
    throw new UsageError(`${name}: cannot be decompressed: ${messageOf(cause)}; copy the whole file again`, { cause });
  } finally {
    input.destroy();
  }
}

function decoderOf(program: string): Transform | undefined {
  if (program === "gzip") return createGunzip({ chunkSize: pieceBytes });
  // Without this option, a later frame with a damaged start would end the history without an error.
  return program === "zstd" ? createZstdDecompress({ chunkSize: pieceBytes, rejectGarbageAfterEnd: true }) : undefined;
}

async function* outputOf(program: string, input: Readable): AsyncGenerator<Buffer> {
  const child = spawn(program, ["-dc"]);
  await once(child, "spawn");
  const closed = once(child, "close");
  let complaint = "";
  child.stderr.on("data", (text) => {
    complaint ||= String(text).trim().split("\n")[0] ?? "";
  });
  // If the input ends early or the program stops reading, the status of the program reports it.
  pipeline(input, child.stdin, () => undefined);
  try {
    yield* child.stdout;
    const [status] = await closed;
    if (status !== 0) throw new Error(complaint || `${program} was killed`);
  } finally {
    child.kill();
  }
}
