/*
 * TCP of a native guest, on the sockets of its machine. Source: tcp(7).
 * If shutdown(2) aborts an attempt, the next connect(2) fails with ECONNRESET, unless another call has reported that.
 */

import { assert } from "../../../core/index.ts";
import type { ConnectionObserver } from "../../../scenarios/targets/folder/requests/requests.ts";
import type { Machine } from "../../machine/machine.ts";
import { options } from "../../machine/net/guest-socket.ts";
import { StreamSocket } from "../../machine/net/stream-socket.ts";
import { noBytes, padded } from "../bytes.ts";
import { ready } from "../files/open-file.ts";
import { countOf, E, resultOf } from "../ptrace/errors.ts";
import { familyOnMachine, InternetSocket, unbound } from "./internet.ts";
import { type Message, option, type Sending, type SocketFile, type SocketKind, shut } from "./socket-file.ts";

/** AF_UNSPEC. */
const noFamily = 0;
const tcpStates = { established: 1, synSent: 2, finWait2: 5, close: 7, closeWait: 8, listen: 10 } as const;

/** Only one call reports an error of its connection, as on Linux. */
export class TcpSocket extends InternetSocket<StreamSocket> {
  /** A call of `connect` has reported the outcome. */
  #hasToldOutcome = false;
  #hasToldError = false;
  #hasReadUrgent = false;
  /** It has aborted its own connection, and no call has reported that yet. */
  #isAborted = false;
  #observer: ConnectionObserver | undefined;

  static create(machine: Machine, kind: SocketKind, flags: number): TcpSocket {
    const inner = new StreamSocket(machine, familyOnMachine(kind));
    inner.setOption(options.reuseAddress, 0);
    return new TcpSocket(machine, kind, flags, inner);
  }

  override get peerName(): Buffer | undefined {
    return this.#status === 0 ? super.peerName : undefined;
  }

  protected override get routedIp(): number | undefined {
    return this.inner.connection?.routedIp ?? super.routedIp;
  }

  override get origin(): Buffer | undefined {
    return super.peerName;
  }

  override get isListening(): boolean {
    return this.inner.listener !== undefined && !(this.shutBits & shut.reading);
  }

  override get unreadBytes(): number {
    const before = this.#bytesBeforeSkipped;
    return before < 0 ? this.#arrivedBytes : Math.min(before, this.#arrivedBytes);
  }

  override get isAtUrgentMark(): boolean {
    return this.inner.connection?.bytesBeforeUrgent === 0;
  }

  override receiveUrgent(peeks: boolean): Message | number {
    const [{ connection }, before] = [this.inner, this.#bytesBeforeSkipped];
    if (connection === undefined || before < 0 || this.#hasReadUrgent) return E.INVAL;
    if (before >= this.#arrivedBytes) return E.AGAIN;
    this.#hasReadUrgent = !peeks;
    return { bytes: Buffer.concat(connection.unread, before + 1).subarray(before) };
  }

  /** Of TCP_INFO, only the state is known. */
  override getOption(name: string): Buffer {
    const value = super.getOption(name);
    return name === option.tcpInfo ? padded(value.length, Buffer.of(this.#state)) : value;
  }

  override listen(backlogMax: number): number {
    if (this.inner.connection !== undefined) return E.INVAL;
    if (this.inner.address === undefined) this.inner.bind(unbound);
    const begins = !this.isListening;
    const result = begins ? resultOf(this.inner.listen()) : 0;
    if (begins && result === 0) this.shutBits = 0;
    this.inner.limitBacklog(backlogMax);
    return result;
  }

  override accept(flags: number): SocketFile | number {
    if (!this.isListening) return E.INVAL;
    const accepted = this.inner.accept();
    if (typeof accepted === "number") return resultOf(accepted);
    const socket = new TcpSocket(this.machine, this.kind, flags, accepted).inherit(this);
    socket.#hasToldOutcome = true;
    socket.#expectUrgent();
    return socket;
  }

  connect(bytes: Buffer): number {
    if (bytes.length >= 2 && bytes.readUInt16LE() === noFamily)
      return this.inner.listener === undefined ? this.#disconnect() : this.shutDown(shut.reading);
    const status = this.#status;
    if (status === E.INPROGRESS) return E.ALREADY;
    if ((status !== E.NOTCONN || this.#isAborted) && !this.#hasToldOutcome) {
      this.#hasToldOutcome = true;
      return status === E.CONNRESET ? 0 : this.takeError();
    }
    if (this.isListening || ![E.NOTCONN, E.CONNREFUSED, E.TIMEDOUT].includes(status)) return E.ISCONN;
    const address = this.addressOf(bytes, E.NETUNREACH);
    [this.#hasToldOutcome, this.#hasToldError, this.#isAborted] = [false, false, false];
    this.#observer = this.machine.onDial?.(address);
    const result = resultOf(this.inner.connect(address));
    if (this.inner.connection !== undefined) this.inner.connection.onHeld = this.#observer?.held;
    this.#expectUrgent();
    return result;
  }

  override takeError(): number {
    if (!this.#hasError) return 0;
    this.#hasToldError = true;
    this.#observer?.ended(true);
    const error = this.#isAborted ? E.CONNRESET : this.#status;
    this.#isAborted = false;
    return error;
  }

  override shutDown(bits: number): number {
    if (this.#status === E.INPROGRESS) return this.#disconnect();
    if (this.inner.listener !== undefined) {
      if (this.isListening && bits & shut.reading) this.inner.close();
    } else if (this.inner.shutDown(bits) !== 0) return E.NOTCONN;
    super.shutDown(bits);
    return 0;
  }

  override poll(): number {
    const { connection, listener } = this.inner;
    if (this.isListening) return listener?.backlog.length ? ready.in : 0;
    if (connection === undefined) return ready.out | ready.hangUp | (this.#hasError ? ready.error : 0);
    if (this.#status === E.INPROGRESS) return 0;
    const [hasEnded, isMute] = [connection.hasEnded || this.shutBits & shut.reading, this.shutBits & shut.writing];
    const isOver = this.#status !== 0 || (hasEnded && isMute);
    const hasBytes = this.#bytesBeforeSkipped === 0 ? this.#arrivedBytes > 1 : connection.unread.length > 0;
    const before = connection.bytesBeforeUrgent;
    const urgent = before >= 0 && before < this.#arrivedBytes && !this.#hasReadUrgent ? ready.urgent : 0;
    const reading = urgent | (hasEnded ? ready.in | ready.peerEnded : hasBytes ? ready.in : 0);
    const writing = isOver || isMute || connection.hasRoom ? ready.out : 0;
    return reading | writing | (isOver ? ready.hangUp : 0) | (this.#hasError ? ready.error : 0);
  }

  receive(length: number, peeks: boolean): Message | number {
    const { connection } = this.inner;
    if (connection === undefined) return this.takeError() || E.NOTCONN;
    if (!peeks) this.#skipUrgent();
    // A read ends before the urgent byte.
    const [before, skipped] = [connection.bytesBeforeUrgent, Number(this.#bytesBeforeSkipped === 0)];
    const count = Math.min(length, this.#arrivedBytes - skipped, before > 0 ? before : length);
    if (count <= 0) {
      if (!connection.hasPeerEnded && this.#hasError) return this.takeError();
      if (length > 0 && connection.hasEnded) this.#observer?.ended(false);
      return length === 0 || connection.hasEnded || this.shutBits & shut.reading ? { bytes: noBytes } : E.AGAIN;
    }
    if (peeks) return { bytes: Buffer.concat(connection.unread, skipped + count).subarray(skipped) };
    const buffer = Buffer.allocUnsafe(count);
    const bytes = buffer.subarray(0, this.inner.read(buffer));
    this.#observer?.received(bytes.toString("latin1"));
    return { bytes };
  }

  override sendingOf({ bytes }: Message): Sending {
    if (this.inner.connection?.status !== 0) return { bytes };
    const { address, peerAddress, routedIp, isClient } = this.inner.connection;
    const clientPort = (isClient ? address : peerAddress).port;
    return { bytes, ip: routedIp, connection: { clientPort, isReply: !isClient } };
  }

  send({ bytes, isUrgent }: Message): number {
    if (this.#status === E.INPROGRESS) return E.AGAIN;
    this.#observer?.sent(Buffer.from(bytes).toString("latin1"));
    if (this.#status !== 0) this.#observer?.ended(true);
    if (this.#status !== 0) return (!this.inner.connection?.hasPeerEnded && this.takeError()) || E.PIPE;
    if (this.shutBits & shut.writing) return E.PIPE;
    if (bytes.length === 0) return 0;
    const { connection } = this.inner;
    return countOf(isUrgent && connection !== undefined ? connection.writeUrgent(bytes) : this.inner.write(bytes));
  }

  protected override close(isSilent: boolean): void {
    this.#observer?.closed(this.#arrivedBytes > 0);
    if (this.inner.listener === undefined || this.isListening) super.close(isSilent);
  }

  #disconnect(): 0 {
    this.#isAborted = this.#status === 0 || this.#status === E.INPROGRESS;
    this.#hasToldOutcome = this.#status !== E.INPROGRESS;
    this.inner.disconnect();
    this.shutBits = 0;
    this.notify();
    return 0;
  }

  /** An older urgent byte becomes part of the stream, unless it is the next one. */
  #expectUrgent(): void {
    const { connection } = this.inner;
    assert(connection !== undefined, "the socket has a connection");
    connection.onUrgent = () => {
      this.#skipUrgent();
      this.#hasReadUrgent = false;
    };
  }

  #skipUrgent(): void {
    if (this.#bytesBeforeSkipped === 0) this.inner.connection?.take(1);
  }

  /** The bytes before an urgent one that is no part of the stream. Negative if there is none. */
  get #bytesBeforeSkipped(): number {
    const before = this.inner.connection?.bytesBeforeUrgent ?? -1;
    return before >= 0 && this.isOn(option.urgentInline) ? -1 : before;
  }

  get #arrivedBytes(): number {
    return this.inner.connection?.unread.reduce((sum, part) => sum + part.length, 0) ?? 0;
  }

  get #status(): number {
    const { connection } = this.inner;
    return connection === undefined ? E.NOTCONN : resultOf(connection.status);
  }

  get #state(): number {
    if (this.isListening) return tcpStates.listen;
    if (this.#status !== 0) return this.#status === E.INPROGRESS ? tcpStates.synSent : tcpStates.close;
    const isMute = (this.shutBits & shut.writing) !== 0;
    if (this.inner.connection?.hasPeerEnded) return isMute ? tcpStates.close : tcpStates.closeWait;
    return isMute ? tcpStates.finWait2 : tcpStates.established;
  }

  get #hasError(): boolean {
    return this.#isAborted || (!this.#hasToldError && ![0, E.INPROGRESS, E.NOTCONN].includes(this.#status));
  }
}
