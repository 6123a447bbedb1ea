/*
 * The handle of a `net.Socket` or a `net.Server`, on a simulated socket.
 * Source: how lib/net.js and lib/internal/stream_base_commons.js of Node use their handles.
 */

import { bytesPerEvent } from "../../../../scenarios/run/budget/meter.ts";
import { errno } from "../../../machine/errno.ts";
import { families, options } from "../../../machine/net/guest-socket.ts";
import { StreamSocket } from "../../../machine/net/stream-socket.ts";
import { freeParserOf } from "../../internals/http.ts";
import { consumableByHttp2 } from "../../internals/http2.ts";
import { type StreamField, tcpInternals } from "../../internals/sockets.ts";
import { phases } from "../loop/process.ts";
import { statusOf } from "../loop/system-errors.ts";
import { Handle } from "./handle.ts";

interface Request {
  oncomplete(status: number, ...more: unknown[]): void;
}

const report = (field: StreamField, value: number): void => tcpInternals().report(field, value);

/** libuv reads so much at a time. */
const received = new Uint8Array(65_536);
const shutDownWriting = 2;

/** One socket for TCP. */
export class TcpHandle extends Handle<StreamSocket> {
  /** Node sets these two. */
  onread: ((bytes?: ArrayBufferLike) => void) | undefined;
  onconnection: ((status: number, handle: TcpHandle) => void) | undefined;
  bytesRead = 0;
  bytesWritten = 0;
  #isReading = false;
  #hasReadEnd = false;
  #bindStatus = 0;
  #keepAliveS: number | undefined;
  #connecting: Request | undefined;
  /** Node makes one write at a time. */
  #unsent: { bytes: Uint8Array; readonly request: Request } | undefined;

  /** The HTTP parser of a connection that is still open at the end of a run would keep the whole run in memory. */
  readonly #freeParser = (): void => freeParserOf(this);

  protected get isActive(): boolean {
    return this.#isReading || (this.#connecting ?? this.#unsent ?? this.socket?.listener) !== undefined;
  }

  get writeQueueSize(): number {
    return this.#unsent?.bytes.length ?? 0;
  }

  protected create(family: number): StreamSocket {
    return new StreamSocket(this.process.machine, family);
  }

  protected override attach(socket: StreamSocket): void {
    super.attach(socket);
    this.process.cleanups.add(this.#freeParser);
    if (this.#keepAliveS !== undefined) this.setKeepAlive(true, this.#keepAliveS);
  }

  bind(ip: string, port: number): number {
    this.#bindStatus = this.at(ip, port || 0, families.ipv4, (socket, address) => socket.bind(address));
    return this.#bindStatus;
  }

  bind6(ip: string, port: number, flags = 0): number {
    this.#bindStatus = this.at(ip, port || 0, families.ipv6, (socket, address) => {
      socket.setOption(options.onlyIpv6, flags & 1);
      return socket.bind(address);
    });
    return this.#bindStatus;
  }

  listen(backlog: number): number {
    const status = this.#bindStatus || statusOf(this.socket?.listen() ?? 0);
    this.socket?.limitBacklog(backlog);
    this.update();
    return status;
  }

  connect(request: Request, ip: string, port: number, family: number = families.ipv4): number {
    if (!this.process.admits("connect")) return 0;
    if (this.socket?.connection !== undefined) return statusOf(this.#connecting ? "EALREADY" : "EISCONN");
    return this.at(ip, port, family, (socket, address) => {
      socket.connect(address);
      this.#connecting = request;
      this.update();
      return 0;
    });
  }

  connect6(request: Request, ip: string, port: number): number {
    return this.connect(request, ip, port, families.ipv6);
  }

  /** No hook follows a simulated handle, and 0 stands for code outside of all resources. */
  getAsyncId(): number {
    return 0;
  }

  setNoDelay(): number {
    return 0;
  }

  setKeepAlive(isOn: boolean, idleS: number): number {
    this.#keepAliveS = isOn ? idleS : undefined;
    this.socket?.setOption(options.keepAlive, Number(isOn));
    if (!isOn || !idleS) return 0;
    this.socket?.setOption(options.keepIdle, idleS);
    this.socket?.setOption(options.keepInterval, 1);
    this.socket?.setOption(options.keepCount, 10);
    return 0;
  }

  readStart(): number {
    this.#isReading = !this.#hasReadEnd;
    this.update();
    this.#wakeIfReadable();
    return 0;
  }

  readStop(): number {
    this.#isReading = false;
    this.update();
    return 0;
  }

  /** Returns the status, or undefined if the write waits. The request then gets its status. */
  write(request: Request, bytes: Uint8Array): number | undefined {
    const rest = this.process.admitsEffect("write") ? this.#send(bytes) : bytes;
    if (typeof rest !== "number" || rest === 0) this.bytesWritten += bytes.length;
    if (typeof rest === "number") return rest;
    this.#unsent = { bytes: rest, request };
    this.update();
    return undefined;
  }

  /** @param given null if Node expects a request as the result of a write that waits */
  writeBuffer(given: Request | null, bytes: Uint8Array): number | Request {
    const request = given ?? { writeStatus: null, oncomplete: () => undefined };
    const status = this.write(request, bytes);
    report("kBytesWritten", bytes.length);
    report("kLastWriteWasAsync", Number(status === undefined));
    if (status !== undefined) return status;
    if (given !== null) return 0;
    report("kLastWriteErr", 0);
    return request;
  }

  writeUtf8String(request: Request | null, text: string): number | Request {
    return this.writeBuffer(request, Buffer.from(text));
  }

  writeLatin1String(request: Request | null, text: string): number | Request {
    return this.writeBuffer(request, Buffer.from(text, "latin1"));
  }

  writeAsciiString(request: Request | null, text: string): number | Request {
    return this.writeLatin1String(request, text);
  }

  writeUcs2String(request: Request | null, text: string): number | Request {
    return this.writeBuffer(request, Buffer.from(text, "ucs2"));
  }

  /** @param chunks unless all are buffers, the encoding follows each of them */
  writev(request: Request | null, chunks: readonly (string | Uint8Array)[], areBuffers: boolean): number | Request {
    const parts: Uint8Array[] = [];
    for (const [at, chunk] of chunks.entries()) {
      if (!areBuffers && at % 2 === 1) continue;
      const encoding = typeof chunk === "string" ? String(chunks[at + 1]) : "";
      parts.push(
        typeof chunk === "string" ? Buffer.from(chunk, Buffer.isEncoding(encoding) ? encoding : "utf8") : chunk,
      );
    }
    return this.writeBuffer(request, Buffer.concat(parts));
  }

  shutdown(request: Request): number {
    const status = statusOf(this.socket?.shutDown(shutDownWriting) ?? 0);
    this.process.post(phases.poll, () => request.oncomplete(status));
    return 0;
  }

  reset(done: () => void): number {
    this.socket?.setOption(options.linger, 0);
    this.close(done);
    return 0;
  }

  override close(done?: () => void): void {
    for (const request of [this.#connecting, this.#unsent?.request])
      if (request) this.process.post(phases.close, () => request.oncomplete(statusOf("ECANCELED"), this, request));
    this.#connecting = undefined;
    this.#unsent = undefined;
    super.close(() => {
      done?.();
      this.process.cleanups.delete(this.#freeParser);
    });
  }

  protected advance(socket: StreamSocket): void {
    if (socket.listener !== undefined) this.#accept(socket);
    else if (this.#connecting !== undefined) this.#endConnect(socket, this.#connecting);
    else if (!this.#endWrite() && this.#isReading) this.#read(socket);
  }

  #accept(socket: StreamSocket): void {
    const accepted = socket.accept();
    if (typeof accepted === "number") return;
    const handle = new TcpHandle(this.process);
    handle.attach(accepted);
    if (socket.listener?.backlog.length) this.wake();
    this.onconnection?.(0, handle);
  }

  #endConnect(socket: StreamSocket, request: Request): void {
    if (socket.connection?.isConnecting) return;
    this.#connecting = undefined;
    this.#wakeIfReadable();
    request.oncomplete(statusOf(socket.takeError()), this, request, true, true);
  }

  /** Returns true if it has made a callback. */
  #endWrite(): boolean {
    const unsent = this.#unsent;
    if (unsent === undefined) return false;
    const rest = this.#send(unsent.bytes);
    if (typeof rest !== "number") {
      unsent.bytes = rest;
      return false;
    }
    this.#unsent = undefined;
    this.#wakeIfReadable();
    unsent.request.oncomplete(rest);
    return true;
  }

  /** Returns the status of the write, or the bytes that have found no room. */
  #send(bytes: Uint8Array): Uint8Array | number {
    const count = bytes.length === 0 ? 0 : (this.socket?.write(bytes) ?? -errno.EBADF);
    if (count < 0) return count === -errno.EAGAIN ? bytes : statusOf(-count);
    this.process.machine.meter?.noteWork(count / bytesPerEvent);
    return count === bytes.length ? 0 : bytes.subarray(count);
  }

  #read(socket: StreamSocket): void {
    const count = socket.read(received);
    if (count === -errno.EAGAIN) return;
    this.#hasReadEnd = count <= 0;
    this.#isReading = count > 0;
    this.bytesRead += Math.max(0, count);
    this.#wakeIfReadable();
    report("kReadBytesOrError", count > 0 ? count : statusOf(count === 0 ? "EOF" : -count));
    report("kArrayBufferOffset", 0);
    this.onread?.(count > 0 ? received.buffer.slice(0, count) : undefined);
  }

  #wakeIfReadable(): void {
    const connection = this.socket?.connection;
    if (this.#isReading && connection && (connection.unread.length > 0 || connection.hasEnded)) this.wake();
  }
}

Object.assign(TcpHandle.prototype, consumableByHttp2);
