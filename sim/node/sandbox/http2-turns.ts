/*
 * Lets Node's own HTTP/2 work in virtual time. A session sends its frames and frees its streams in immediates of the real
 * event loop, and no hook sees the native ones. So each call of a native method asks for a turn of that loop, and the
 * simulation goes on only after a turn without such a call.
 */

import { type Acknowledged, type SessionHandle, schedulingMethodsOf, schedulingResources } from "../internals/http2.ts";
import { replace } from "./replace.ts";

/** The unfinished work of all sessions of one run. */
export class Http2Turns {
  /** By the prototypes of native objects. */
  readonly #restorers = new Map<object, () => void>();
  readonly #steps: (() => void)[] = [];
  #needsTurn = false;
  /** The steps that follow the outermost native call. Undefined outside such a call. */
  #afterCall: (() => void)[] | undefined;

  get needsTurn(): boolean {
    return this.#needsTurn;
  }

  /** Virtual time must not pass while this is true, and no other process may run. */
  get isBusy(): boolean {
    return this.#needsTurn || this.#steps.length > 0;
  }

  /** Call this with each asynchronous resource that the client or a node creates. */
  adopt(type: string, resource: object): void {
    if (type === "Immediate" && this.#restorers.size > 0) this.#needsTurn = true;
    else if (schedulingResources.has(type)) this.#watch(Object.getPrototypeOf(resource), type === "HTTP2SESSION");
  }

  /** Call it after setting a real immediate. All work that is scheduled by then runs before that one. */
  beginTurn(): void {
    this.#needsTurn = false;
  }

  /** Runs the step when no tick and no promise job is left, as a part of the present callback. */
  afterTicks(step: () => void): void {
    this.#steps.push(step);
  }

  /** Runs the step as soon as nghttp2 has returned. */
  outsideNativeCode(step: () => void): void {
    (this.#afterCall ?? this.#steps).push(step);
  }

  /** Returns false if there was no step. */
  runNextStep(): boolean {
    const step = this.#steps.shift();
    step?.();
    return step !== undefined;
  }

  restore(): void {
    for (const restore of this.#restorers.values()) restore();
  }

  #call(method: (...given: never[]) => unknown, holder: object, given: unknown[]): unknown {
    this.#needsTurn = true;
    if (this.#afterCall !== undefined) return Reflect.apply(method, holder, given);
    const steps: (() => void)[] = [];
    this.#afterCall = steps;
    try {
      return Reflect.apply(method, holder, given);
    } finally {
      this.#afterCall = undefined;
      for (const step of steps) step();
    }
  }

  #watch(prototype: object, isOfSessions: boolean): void {
    if (this.#restorers.has(prototype)) return;
    const turns = this;
    const own = Object.fromEntries(schedulingMethodsOf(prototype));
    const methods = Object.entries({ ...own, ...(isOfSessions && withVirtualClock(Object(own))) }).map(
      ([name, method]) => [
        name,
        function (this: object, ...given: unknown[]): unknown {
          return turns.#call(method, this, given);
        },
      ],
    );
    this.#restorers.set(prototype, replace(prototype, Object.fromEntries(methods)));
  }
}

/** Returns the methods of a session that read a clock. They read the global one, which is that of their caller. */
const withVirtualClock = ({ ping, settings }: SessionHandle): Pick<SessionHandle, "ping" | "settings"> => ({
  ping(payload, done) {
    return ping.call(this, payload ?? Float64Array.of(performance.now()), timed(done));
  },
  settings(done) {
    return settings.call(this, timed(done));
  },
});

function timed(done: Acknowledged): Acknowledged {
  const sentMs = performance.now();
  return (isAcknowledged, _realMs, ...more) =>
    done(isAcknowledged, isAcknowledged ? performance.now() - sentMs : 0, ...more);
}
