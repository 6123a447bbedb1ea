/*
 * Load generator for puts and ranges. It writes HTTP/2 frames to plain sockets, because a gRPC library spends more CPU
 * on a call than the server under test, and would limit the result. Each client has one call in flight, and clients
 * share a few connections. A run calls one method; answers are counted, not decoded.
 *
 *     node test/bench/load.ts --port 2379[,2380…] [--call put|range] [--clients 64] [--connections 4]
 *         [--seconds 5] [--warmup 2] [--keys 10000] [--value 256] [--calls N]
 *
 * With --calls it stops after N answers instead of after --seconds.
 *
 * Sources: RFC 9113 (frames), RFC 7541 (header blocks), gRPC over HTTP/2.
 */
import { connect, type Socket } from "node:net";
import { parseArgs } from "node:util";

export interface LoadOptions {
  /** Servers on 127.0.0.1. Connections are distributed over them in turn. */
  readonly ports: readonly number[];
  readonly call: "put" | "range";
  readonly clients: number;
  readonly connections: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  /** Stop after this many calls, without a warm-up. Undefined: stop after `durationMs`. */
  readonly callsMax?: number;
  /** Number of keys, used in turn. 0: each call uses a new key. */
  readonly keys: number;
  readonly valueBytes: number;
  /** Called once, when the warm-up ends. */
  readonly onWarm?: () => void;
}

export interface LoadResult {
  readonly callsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Calls that ended without an answer, for example because the server refused them. */
  readonly failed: number;
  /** CPU time of this process for each call, without the warm-up. */
  readonly generatorCpuMicroseconds: number;
}

/** Keeps `clients` calls in flight until the run ends. */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const meter = new Meter();
  const next = requests(options);
  const path = options.call === "put" ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range";
  const connections = Array.from({ length: Math.min(options.connections, options.clients) }, (_none, number) => {
    return new Connection(options.ports[number % options.ports.length] ?? 0, path, { next, meter });
  });
  await Promise.all(connections.map((connection) => connection.opened));
  for (let client = 0; client < options.clients; client++) connections[client % connections.length]?.addClient();
  if (options.callsMax !== undefined) {
    while (meter.answered + meter.failed < options.callsMax) await after(10);
    if (meter.failed > 0) throw new Error(`${meter.failed} calls failed`);
    await Promise.all(connections.map((connection) => connection.close()));
    return { ...meter.result(1), generatorCpuMicroseconds: 0 };
  }
  await after(options.warmupMs);
  options.onWarm?.();
  meter.reset();
  const cpuBefore = process.cpuUsage();
  const startedMs = performance.now();
  await after(options.durationMs);
  const elapsedMs = performance.now() - startedMs;
  const cpu = process.cpuUsage(cpuBefore);
  const result = meter.result(elapsedMs);
  await Promise.all(connections.map((connection) => connection.close()));
  return { ...result, generatorCpuMicroseconds: Math.round((cpu.user + cpu.system) / Math.max(1, meter.answered)) };
}

const after = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns a function that encodes the next request as a gRPC message with its five-byte prefix. */
function requests({ call, keys, valueBytes }: LoadOptions): () => Buffer {
  const value = call === "put" ? Buffer.alloc(valueBytes, 0x76) : undefined;
  let number = 0;
  return () => {
    const key = Buffer.from(`load/${String(number++).padStart(9, "0")}`, "latin1");
    if (keys > 0 && number >= keys) number = 0;
    return message(value === undefined ? [field(1, key)] : [field(1, key), field(2, value)]);
  };
}

function message(fields: readonly Buffer[]): Buffer {
  const body = Buffer.concat(fields);
  const bytes = Buffer.allocUnsafe(5 + body.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(body.length, 1);
  body.copy(bytes, 5);
  return bytes;
}

/** Encodes a length-delimited protobuf field. */
function field(number: number, bytes: Buffer): Buffer {
  const head = [(number << 3) | 2];
  let rest = bytes.length;
  for (; rest >= 128; rest >>= 7) head.push((rest & 127) | 128);
  head.push(rest);
  return Buffer.concat([Buffer.from(head), bytes]);
}

/** Counts calls and records the latency of each answer. */
class Meter {
  answered = 0;
  failed = 0;
  #tookMs = new Float64Array(1 << 16);

  reset(): void {
    this.answered = 0;
    this.failed = 0;
  }

  note(tookMs: number): void {
    if (this.answered === this.#tookMs.length) {
      const larger = new Float64Array(this.#tookMs.length * 2);
      larger.set(this.#tookMs);
      this.#tookMs = larger;
    }
    this.#tookMs[this.answered++] = tookMs;
  }

  result(elapsedMs: number): Omit<LoadResult, "generatorCpuMicroseconds"> {
    const sorted = this.#tookMs.slice(0, this.answered).sort();
    const at = (part: number): number => Number((sorted[Math.floor(sorted.length * part)] ?? 0).toFixed(2));
    return {
      callsPerSecond: Math.round((this.answered * 1_000) / elapsedMs),
      p50Ms: at(0.5),
      p99Ms: at(0.99),
      failed: this.failed,
    };
  }
}

const frame = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;
const endStream = 1;
const ack = 1;
const endHeaders = 4;
const frameHeadBytes = 9;
const windowBytesMax = 2 ** 31 - 1;
const windowBytesDefault = 65_535;
/** State of streams is kept in a ring, because stream ids grow without bound. Must exceed the calls in flight. */
const ringSize = 4_096;

/** One HTTP/2 connection and the clients that share it. */
class Connection {
  readonly opened: Promise<void>;
  readonly #socket: Socket;
  readonly #next: () => Buffer;
  readonly #meter: Meter;
  readonly #headers: { readonly first: Buffer; readonly later: Buffer };
  #lastStream = -1;
  readonly #startedMs = new Float64Array(ringSize);
  readonly #answered = new Uint8Array(ringSize);
  #out: Buffer[] = [];
  #outScheduled = false;
  #rest: Buffer = Buffer.alloc(0);
  /** Bytes that the server still accepts on this connection (RFC 9113, section 5.2). */
  #sendWindow = windowBytesDefault;
  #received = 0;
  /** Clients whose next call waits for a larger send window. */
  #waitingClients = 0;
  #closing = false;

  constructor(port: number, path: string, { next, meter }: { readonly next: () => Buffer; readonly meter: Meter }) {
    this.#next = next;
    this.#meter = meter;
    this.#headers = headerBlocks(`127.0.0.1:${port}`, path);
    this.#socket = connect({ port, host: "127.0.0.1", noDelay: true });
    this.#socket.on("data", (piece: Buffer) => this.#receive(piece));
    this.opened = new Promise((resolve, reject) => {
      this.#socket.once("connect", resolve);
      this.#socket.on("error", (error) => (this.#closing ? undefined : reject(error)));
    });
    this.#socket.once("close", () => {
      if (!this.#closing) throw new Error(`the connection to port ${port} was lost`);
    });
    this.#send(Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
    // The server must not use a dynamic header table, and every stream gets the largest window.
    this.#send(frameOf(frame.settings, 0, 0, Buffer.from([0, 1, 0, 0, 0, 0, 0, 4, 0x7f, 0xff, 0xff, 0xff])));
    this.#send(frameOf(frame.windowUpdate, 0, 0, number32(windowBytesMax - windowBytesDefault)));
  }

  addClient(): void {
    this.#call();
  }

  async close(): Promise<void> {
    this.#closing = true;
    this.#socket.destroy();
  }

  #call(): void {
    if (this.#closing) return;
    if (this.#sendWindow < 16_384) {
      this.#waitingClients += 1;
      return;
    }
    const body = this.#next();
    this.#sendWindow -= body.length;
    this.#lastStream += 2;
    const streamId = this.#lastStream;
    const block = streamId === 1 ? this.#headers.first : this.#headers.later;
    const bytes = Buffer.allocUnsafe(2 * frameHeadBytes + block.length + body.length);
    writeHead(bytes, 0, { length: block.length, type: frame.headers, flags: endHeaders, streamId });
    block.copy(bytes, frameHeadBytes);
    writeHead(bytes, frameHeadBytes + block.length, {
      length: body.length,
      type: frame.data,
      flags: endStream,
      streamId,
    });
    body.copy(bytes, 2 * frameHeadBytes + block.length);
    const slot = (streamId >> 1) % ringSize;
    this.#startedMs[slot] = performance.now();
    this.#answered[slot] = 0;
    this.#send(bytes);
  }

  /** Collects all frames of one turn of the event loop into one write. */
  #send(bytes: Buffer): void {
    this.#out.push(bytes);
    if (this.#outScheduled) return;
    this.#outScheduled = true;
    queueMicrotask(() => {
      this.#outScheduled = false;
      const out = this.#out;
      this.#out = [];
      this.#socket.write(out.length === 1 ? (out[0] as Buffer) : Buffer.concat(out));
    });
  }

  #receive(piece: Buffer): void {
    const bytes = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    let at = 0;
    while (at + frameHeadBytes <= bytes.length) {
      const length = bytes.readUIntBE(at, 3);
      if (at + frameHeadBytes + length > bytes.length) break;
      this.#handleFrame(bytes, at, length);
      at += frameHeadBytes + length;
    }
    this.#rest = bytes.subarray(at);
  }

  #handleFrame(bytes: Buffer, at: number, length: number): void {
    const flags = bytes[at + 4] as number;
    const streamId = bytes.readUInt32BE(at + 5);
    const body = at + frameHeadBytes;
    switch (bytes[at + 3]) {
      case frame.data:
        this.#answered[(streamId >> 1) % ringSize] = 1;
        this.#noteReceived(length);
        if ((flags & endStream) !== 0) this.#finish(streamId);
        break;
      case frame.headers:
        if ((flags & endStream) !== 0) this.#finish(streamId);
        break;
      case frame.reset:
        // A reset after the answer only tells us to stop sending. The call has already been counted.
        if (this.#answered[(streamId >> 1) % ringSize] !== 2) this.#finish(streamId);
        break;
      case frame.settings:
        if ((flags & ack) === 0) this.#send(frameOf(frame.settings, ack, 0, Buffer.alloc(0)));
        break;
      case frame.ping:
        if ((flags & ack) === 0) this.#send(frameOf(frame.ping, ack, 0, bytes.subarray(body, body + length)));
        break;
      case frame.windowUpdate:
        if (streamId === 0) this.#widenSendWindow(bytes.readUInt32BE(body));
        break;
      case frame.goAway:
        throw new Error(`the server closes the connection: ${bytes.subarray(body + 8, body + length).toString()}`);
    }
  }

  #finish(streamId: number): void {
    const slot = (streamId >> 1) % ringSize;
    if (this.#answered[slot] === 1) this.#meter.note(performance.now() - (this.#startedMs[slot] as number));
    else this.#meter.failed += 1;
    this.#answered[slot] = 2;
    this.#call();
  }

  #noteReceived(bytes: number): void {
    this.#received += bytes;
    if (this.#received < 2 ** 24) return;
    this.#send(frameOf(frame.windowUpdate, 0, 0, number32(this.#received)));
    this.#received = 0;
  }

  #widenSendWindow(bytes: number): void {
    this.#sendWindow += bytes;
    for (; this.#waitingClients > 0 && this.#sendWindow >= 16_384; this.#waitingClients--) this.#call();
  }
}

interface FrameHead {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
}

function writeHead(bytes: Buffer, at: number, { length, type, flags, streamId }: FrameHead): void {
  bytes.writeUIntBE(length, at, 3);
  bytes[at + 3] = type;
  bytes[at + 4] = flags;
  bytes.writeUInt32BE(streamId, at + 5);
}

function frameOf(type: number, flags: number, streamId: number, body: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(frameHeadBytes + body.length);
  writeHead(bytes, 0, { length: body.length, type, flags, streamId });
  body.copy(bytes, frameHeadBytes);
  return bytes;
}

function number32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/**
 * Encodes the request headers. The first block adds its fields to the connection's dynamic table. Later blocks refer to
 * them with one byte each, as common gRPC clients do.
 */
function headerBlocks(authority: string, path: string): { readonly first: Buffer; readonly later: Buffer } {
  const text = (value: string): Buffer => Buffer.concat([Buffer.from([value.length]), Buffer.from(value, "latin1")]);
  const method = 0x83;
  const scheme = 0x86;
  // New fields enter the dynamic table at index 62 and shift the others up, so the last one here has the lowest index.
  const first = Buffer.concat([
    Buffer.from([method, scheme]),
    ...[Buffer.from([0x41]), text(authority)],
    ...[Buffer.from([0x44]), text(path)],
    ...[Buffer.from([0x5f]), text("application/grpc")],
    ...[Buffer.from([0x40]), text("te"), text("trailers")],
    ...[Buffer.from([0x7a]), text("load")],
  ]);
  const later = Buffer.from([method, scheme, 0x80 | 66, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62]);
  return { first, later };
}

if (process.argv[1] === import.meta.filename) {
  const { values } = parseArgs({
    options: {
      port: { type: "string", default: "2379" },
      call: { type: "string", default: "put" },
      clients: { type: "string", default: "64" },
      connections: { type: "string", default: "4" },
      seconds: { type: "string", default: "5" },
      warmup: { type: "string", default: "2" },
      keys: { type: "string", default: "10000" },
      value: { type: "string", default: "256" },
      calls: { type: "string" },
    },
  });
  const result = await runLoad({
    ports: values.port.split(",").map(Number),
    call: values.call === "range" ? "range" : "put",
    clients: Number(values.clients),
    connections: Number(values.connections),
    durationMs: 1_000 * Number(values.seconds),
    warmupMs: 1_000 * Number(values.warmup),
    keys: Number(values.keys),
    valueBytes: Number(values.value),
    ...(values.calls === undefined ? {} : { callsMax: Number(values.calls) }),
    onWarm: () => process.stdout.write("warm\n"),
  });
  process.stdout.write(`${JSON.stringify(result)}\n`);
}
