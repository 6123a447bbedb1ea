/*
 * Carries the bytes between a native session of HTTP/2 and a simulated socket. As with a real socket, the session takes
 * over the reads and the writes of the handle, and the `net.Socket` keeps its errors, its end and all else.
 */

import { http2Internals, type NativeStream } from "../../internals/http2.ts";
import type { Http2Turns } from "../../sandbox/http2-turns.ts";
import { FrameCutter } from "./frame-cutter.ts";
import type { TcpHandle } from "./tcp-handle.ts";

/** What the link asks about its session. */
export interface LinkedSession {
  readonly isServer: boolean;
  /** It takes no more bytes. */
  readonly isDestroyed: boolean;
  readonly onReceived: (type: number) => void;
  readonly onSent: (type: number, goawayCode: number | undefined) => void;
}

/** Returns the stream that the session must consume. */
export function linkOf(tcp: TcpHandle, session: LinkedSession, turns: Http2Turns): NativeStream {
  const stream = new (http2Internals().NativeStream)();
  const incoming = new FrameCutter(session.isServer ? "client" : "server", session.onReceived);
  const outgoing = new FrameCutter(session.isServer ? "server" : "client", session.onSent);
  let unread: Uint8Array[] = [];
  let isReading = true;
  let isFeeding = false;

  // On a real socket, the ticks run after each frame. Otherwise `data` of a stream could precede its `response`.
  const feed = (): void => {
    isFeeding = false;
    if (session.isDestroyed || tcp.isClosed) unread = [];
    const piece = isReading ? unread.shift() : undefined;
    if (piece !== undefined) stream.readBuffer(piece);
    feedLater();
  };
  const feedLater = (): void => {
    if (isFeeding || !isReading || unread.length === 0) return;
    isFeeding = true;
    turns.afterTicks(feed);
  };

  const toSocket = tcp.onread;
  tcp.onread = (bytes) => {
    if (bytes === undefined) return void toSocket?.call(tcp);
    unread = unread.concat(incoming.cut(new Uint8Array(bytes)));
    feedLater();
  };
  return Object.assign(stream, {
    isClosing: () => tcp.isClosed,
    onread: () => undefined,
    onreadstart(): number {
      isReading = true;
      feedLater();
      return tcp.readStart();
    },
    onreadstop(): number {
      isReading = false;
      return tcp.readStop();
    },
    onwrite(request: object, chunks: readonly Uint8Array[]): number {
      const bytes = Buffer.concat(chunks);
      const finish = (status: number): void => stream.finishWrite(request, status);
      outgoing.cut(bytes);
      const status = tcp.write({ oncomplete: finish }, bytes);
      // A real socket ends such a write at once. A later end would make a session drop the GOAWAY that follows a reset.
      if (status !== undefined) turns.outsideNativeCode(() => finish(status));
      return 0;
    },
  });
}
