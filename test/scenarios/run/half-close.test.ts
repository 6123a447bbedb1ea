/*
 * The half-close of a stream reaches the server after its messages, and only once.
 */
import { expect, test } from "vitest";
import { flagBits, frameTypes, preface } from "../../../core/wire/http2/frames.ts";
import { Connection, type SocketListener } from "../../../scenarios/run/clients/connection.ts";

const emptySettings = Uint8Array.of(0, 0, 0, frameTypes.settings, 0, 0, 0, 0, 0);

test.each([
  ["a stream with a message", false, 1, [0, flagBits.endStream]],
  ["a stream without a message", false, 0, [flagBits.endStream]],
  ["a unary call", true, 1, [flagBits.endStream]],
])(
  "%s ends with its last data frame, also if the connection is not ready yet",
  (_name, isUnary, messages, expected) => {
    const [written, timers]: [Uint8Array[], (() => void)[]] = [[], []];
    let server: SocketListener | undefined;
    const connection = new Connection({
      dial(listener) {
        server = listener;
        return { write: (bytes) => written.push(bytes), close: () => {} };
      },
      later: (_delayMs, work) => void timers.push(work),
      onMalformed: expect.unreachable,
    });
    const stream = connection.newStream(new Uint8Array(), isUnary, { message: () => {}, ended: () => {} });
    if (messages > 0) connection.send(stream, Uint8Array.of(8, 7));
    connection.halfClose(stream);
    server?.data(emptySettings);
    connection.halfClose(stream);
    for (const work of timers) work();
    const bytes = Buffer.concat(written);
    const flags: (number | undefined)[] = [];
    for (let at = preface.length; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
      if (bytes[at + 3] === frameTypes.data) flags.push(bytes[at + 4]);
    }
    expect(flags).toEqual(expected);
  },
);
