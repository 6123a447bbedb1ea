/*
 * Lets a program in any language keep a part of its work free of faults, by reads of two keys. Against another etcd,
 * these reads only find nothing.
 */
import { textOfBytes } from "../../../../core/index.ts";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import type { OpenCall, Transport } from "./transport.ts";

/** The first read returns when all faults are repaired and the members serve. After the second, the faults go on. */
export const markerKeys = { heal: "faultline/heal", faults: "faultline/faults" } as const;

export interface MarkerObserver {
  /** Runs before each call but the markers. */
  onCall(): void;
  /** The read waits for `done`. */
  onHeal(done: () => void): void;
  /** Runs when the read has its answer. */
  onFaults(): void;
}

/** A read is opened only with its request, because the first call of a run begins its faults unless it is a marker. */
export const withMarkers =
  (transport: Transport, observer: MarkerObserver): Transport =>
  (head, listener) => {
    const openUsual = (): OpenCall => {
      observer.onCall();
      return transport(head, listener);
    };
    if (head.path !== unaryCalls.range.path) return openUsual();
    let call: OpenCall | undefined;
    let isCanceled = false;
    const waiting: ((opened: OpenCall) => void)[] = [];
    const opened = (inner: OpenCall): void => {
      call = inner;
      for (const step of waiting) step(inner);
    };
    const open = (key: string | undefined): void => {
      if (key === markerKeys.heal) observer.onHeal(() => isCanceled || opened(transport(head, listener)));
      else if (key !== markerKeys.faults) opened(openUsual());
      else {
        const end: typeof listener.end = (status) => {
          listener.end(status);
          observer.onFaults();
        };
        opened(transport(head, { ...listener, end }));
      }
    };
    const pass = (step: (opened: OpenCall) => void, request?: Uint8Array): void => {
      if (call !== undefined) step(call);
      else if (waiting.push(step) === 1) open(request && keyOf(request));
    };
    return {
      send: (bytes) => pass((inner) => inner.send(bytes), bytes),
      halfClose: () => pass((inner) => inner.halfClose()),
      cancel(reason) {
        isCanceled = true;
        call?.cancel(reason);
      },
    };
  };

/** The key is the first field, and has a length of one byte. The member refuses a malformed request. */
const keyOf = (request: Uint8Array): string | undefined =>
  request[0] === 0x0a ? textOfBytes(request.subarray(2, 2 + (request[1] ?? 0))) : undefined;
