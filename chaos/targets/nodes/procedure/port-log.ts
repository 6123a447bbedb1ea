/*
 * Records when the port of a node was certainly closed. A failed call does not show that, because its client may only wait
 * to connect again. A refused TCP connection does: the port was closed at some moment between the attempt and its refusal.
 */
import { connect } from "node:net";
import { hasWaited } from "../../../drill/load/timers.ts";
import { probeMs } from "../observe/probes.ts";
import type { Period } from "../observe/track.ts";
import { joinMsMin } from "./member-watch.ts";

type Address = { readonly host: string; readonly port: number };

/** A killed server can listen again very soon. */
const pauseMsMin = 10;
const refusedPauseMsMax = 250;
/** A server may log each empty connection, and one that still starts only queues them. */
const acceptedPauseMsMax = 1_000;

/** Begins when it is created. It connects only while the node is suspect, and ever more seldom. */
export class PortLog {
  /** Each lasts from the first refusal of a series until just after the attempt of its last one. It may be empty. */
  readonly closed: Period[] = [];
  readonly #closing = new AbortController();
  readonly #asking: Promise<void>;

  constructor(address: Address, isSuspect: () => boolean) {
    this.#asking = this.#ask(address, isSuspect);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#asking;
  }

  async #ask(address: Address, isSuspect: () => boolean): Promise<void> {
    const { signal } = this.#closing;
    let [calmMs, dueMs] = [performance.now(), 0];
    let series: { readonly fromMs: number; toMs: number } | undefined;
    while (await hasWaited(pauseMsMin, signal)) {
      const askedMs = performance.now();
      if (!isSuspect()) [calmMs, dueMs, series] = [askedMs, 0, undefined];
      else if (askedMs >= dueMs) {
        const isRefused = await refuses(address, signal);
        const atMs = performance.now();
        if (!isRefused) series = undefined;
        else if (series !== undefined) series.toMs = askedMs + joinMsMin;
        else {
          series = { fromMs: atMs, toMs: askedMs + joinMsMin };
          this.closed.push(series);
        }
        const sinceMs = askedMs - calmMs;
        dueMs = atMs + (isRefused ? Math.min(sinceMs / 20, refusedPauseMsMax) : Math.min(sinceMs, acceptedPauseMsMax));
      }
    }
  }
}

function refuses(address: Address, signal: AbortSignal): Promise<boolean> {
  const socket = connect({ ...address, timeout: probeMs });
  const end = (): void => void socket.destroy();
  signal.addEventListener("abort", end);
  return new Promise<boolean>((resolve) => {
    socket.on("error", (error) => resolve("code" in error && error.code === "ECONNREFUSED"));
    socket.on("connect", end).on("timeout", end);
    socket.on("close", () => resolve(false));
  }).finally(() => signal.removeEventListener("abort", end));
}
