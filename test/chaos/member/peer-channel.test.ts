/*
 * The times at which a channel to another member connects again, with sockets that lead nowhere and a virtual clock.
 */
import { Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { PeerChannel } from "../../../chaos/member/peers/channel.ts";
import { probeMs } from "../../../chaos/member/peers/connection.ts";

/** Returns the times of the attempts to connect in that period. Each ends with the event at once. */
function attemptsWithin(periodMs: number, event: "connect" | "close"): number[] {
  vi.useFakeTimers({ now: 0, toFake: ["Date", "setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const attemptsMs: number[] = [];
  const dialled: Socket[] = [];
  const channel = new PeerChannel(["peer:1"], {
    connect() {
      const socket = new Socket();
      socket.write = () => true;
      attemptsMs.push(Date.now());
      dialled.push(socket);
      return { socket, ready: "connect", explain: () => undefined };
    },
    ...{ greeting: () => new Uint8Array(), queuedBytesMax: 1, writeTimeoutMs: 5_000 },
    ...{ onStatus() {}, onSent() {}, onFailure() {} },
  });
  channel.start();
  setInterval(() => channel.tick(), probeMs);
  for (let passedMs = 0; passedMs < periodMs; passedMs += 25) {
    dialled.pop()?.emit(event);
    vi.advanceTimersByTime(25);
  }
  channel.stop();
  return attemptsMs;
}

test("a refused connection is repeated after a delay that doubles up to 250 ms", () => {
  expect(attemptsWithin(1_200, "close")).toEqual([0, 25, 75, 175, 375, 625, 875, 1_125]);
});

test("a connection without answers is replaced at growing intervals, because a busy member answers late", () => {
  // Each limit ends with the first tick beyond it: 2 s, 4 s, 8 s, and 16 s from then on.
  expect(attemptsWithin(50_000, "connect")).toEqual([0, 2_500, 7_000, 15_500, 32_000, 48_500]);
});
