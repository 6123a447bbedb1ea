/*
 * Sockets in memory for tests with fake timers. All connections of a wire share its bandwidth equally, as TCP's do.
 * Answers take no time.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { Connect } from "../../chaos/member/peers/dial.ts";

const stepMs = 10;
/** Like the kernel, a connection accepts this much before it makes the writer wait. */
const bufferBytes = 4 * 1024 * 1024;

/** The part of a socket that peer connections use. */
class WireSocket extends Duplex {
  bytesRead = 0;
  #timer: NodeJS.Timeout | undefined;

  override _read(): void {}

  setTimeout(ms: number): void {
    this.#timer = setTimeout(() => this.emit("timeout"), ms);
  }

  receive(piece: Buffer): void {
    this.bytesRead += piece.length;
    this.#timer?.refresh();
    this.push(piece);
  }
}

export class WireConnection {
  /** True: no byte passes, and neither end learns of the other's close. */
  isStalled = false;
  readonly dialler: WireSocket;
  readonly acceptor: WireSocket;
  readonly #pieces: Buffer[] = [];
  #heldBytes = 0;
  #resumeWriter: (() => void) | undefined;

  constructor() {
    this.dialler = new WireSocket({
      write: (piece: Buffer, _encoding, done) => {
        this.#pieces.push(piece);
        this.#heldBytes += piece.length;
        if (this.#heldBytes < bufferBytes) done();
        else this.#resumeWriter = done;
      },
    });
    this.acceptor = new WireSocket({
      write: (piece: Buffer, _encoding, done) => {
        if (!this.isStalled) this.dialler.receive(piece);
        done();
      },
    });
    this.dialler.on("close", () => this.isStalled || this.acceptor.destroy());
    this.acceptor.on("close", () => this.isStalled || this.dialler.destroy());
  }

  get hasBytes(): boolean {
    return this.#heldBytes > 0 && !this.isStalled && !this.acceptor.destroyed;
  }

  /** @returns the number of bytes that passed */
  pass(bytesMax: number): number {
    let leftBytes = bytesMax;
    for (let piece = this.#pieces.shift(); piece !== undefined; piece = this.#pieces.shift()) {
      const part = piece.subarray(0, leftBytes);
      if (part.length < piece.length) this.#pieces.unshift(piece.subarray(part.length));
      this.acceptor.receive(part);
      this.#heldBytes -= part.length;
      leftBytes -= part.length;
      if (leftBytes === 0) break;
    }
    if (this.#heldBytes < bufferBytes) {
      const resume = this.#resumeWriter;
      this.#resumeWriter = undefined;
      resume?.();
    }
    return bytesMax - leftBytes;
  }
}

export interface SlowWireOptions {
  readonly bytesPerSecond: number;
  readonly accept: (socket: Socket) => void;
}

export class SlowWire {
  readonly connections: WireConnection[] = [];
  /** True: the acceptor reads nothing, like a process that is paused. */
  isPaused = false;
  passedBytes = 0;
  readonly #options: SlowWireOptions;

  constructor(options: SlowWireOptions) {
    this.#options = options;
    setInterval(() => this.#pass(), stepMs);
  }

  readonly connect: Connect = () => {
    const connection = new WireConnection();
    this.connections.push(connection);
    this.#options.accept(connection.acceptor as unknown as Socket);
    setTimeout(() => connection.dialler.emit("connect"), 1);
    return { socket: connection.dialler as unknown as Socket, ready: "connect", explain: () => undefined };
  };

  #pass(): void {
    const busy = this.isPaused ? [] : this.connections.filter((connection) => connection.hasBytes);
    let leftBytes = (this.#options.bytesPerSecond * stepMs) / 1_000;
    for (const [position, connection] of busy.entries()) {
      const passed = connection.pass(Math.ceil(leftBytes / (busy.length - position)));
      this.passedBytes += passed;
      leftBytes -= passed;
    }
  }
}
