/*
 * Writes at a fixed rate, whether or not earlier writes were answered, as independent clients do.
 */

import type { Request } from "../../../core/index.ts";
import { messageOf } from "../../../core/text.ts";
import { BenchClient, type Server } from "../servers.ts";

export interface Writes {
  readonly perSecond: number;
  requestOf(number: number): Request;
}

export interface Written {
  slowestMs: number;
  failed: number;
  /** Due writes that were not sent, because too many were waiting. */
  leftOut: number;
}

/** While so many writes wait, the writes that are due are left out. */
const waitingMax = 256;

/** Writes until `body` ends, and waits for the last answers. The reasons of failed writes go to the standard error. */
export async function underWrites<Result>(
  server: Server,
  { perSecond, requestOf }: Writes,
  body: () => Promise<Result>,
): Promise<[Written, Result]> {
  const client = new BenchClient(server.clientPort);
  const written: Written = { slowestMs: 0, failed: 0, leftOut: 0 };
  const reasons = new Set<string>();
  const waiting = new Set<Promise<void>>();
  const write = async (number: number): Promise<void> => {
    const sentMs = performance.now();
    await client.ask(requestOf(number), 60_000).catch((error: unknown) => {
      written.failed++;
      reasons.add(messageOf(error));
    });
    written.slowestMs = Math.max(written.slowestMs, performance.now() - sentMs);
  };
  const beganMs = performance.now();
  let next = 0;
  const timer = setInterval(() => {
    const due = Math.floor(((performance.now() - beganMs) * perSecond) / 1_000);
    for (; next < due && waiting.size < waitingMax; next++) {
      const call: Promise<void> = write(next).then(() => void waiting.delete(call));
      waiting.add(call);
    }
    written.leftOut += due - next;
    next = due;
  }, 10);
  try {
    return [written, await body()];
  } finally {
    clearInterval(timer);
    await Promise.all(waiting);
    client.close();
    for (const reason of reasons) process.stderr.write(`a write failed: ${reason}\n`);
  }
}
