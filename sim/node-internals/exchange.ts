/*
 * One request to the pool of Node's `fetch`, without the streams and objects of the Fetch standard. It records what the
 * pool reports, so that Node's `fetch` can still take the request over.
 *
 * The pool reports to a handler. undici 8 has renamed its methods, and passes them a controller.
 */

import process from "node:process";
import type { Dispatcher } from "./fetch.ts";

/** The options of undici's `dispatch`. */
export interface PoolRequest {
  readonly origin: string;
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | null;
}

export interface ResponseHead {
  readonly status: number;
  readonly statusText: string;
  /** Names and values in turn. */
  readonly rawHeaders: readonly Buffer[];
}

interface Controller {
  readonly rawHeaders: readonly Buffer[];
  abort(reason: unknown): void;
}

const hasControllers = Number.parseInt(process.versions["undici"] ?? "", 10) >= 8;

/** Its fields are those of the moment. It updates them until it is handed over. */
export class Exchange {
  head: ResponseHead | undefined;
  readonly chunks: Buffer[] = [];
  isComplete = false;
  failure: { readonly cause: unknown } | undefined;
  readonly #pool: Dispatcher;
  readonly #onSettled: () => void;
  readonly #reports: [method: string, values: unknown[]][] = [];
  #successor: object | undefined;
  #abort: ((reason: unknown) => void) | undefined;
  #aborted: { readonly reason: unknown } | undefined;

  /** @param onSettled is called at the head of the response, and at an error */
  constructor(pool: Dispatcher, request: PoolRequest, onSettled: () => void) {
    this.#pool = pool;
    this.#onSettled = onSettled;
    dispatch(pool, request, hasControllers ? this.#handler() : this.#olderHandler());
  }

  /** Closes the connection. A request that still waits for one is not sent. */
  abort(reason: unknown): void {
    this.#aborted = { reason };
    this.#abort?.(reason);
  }

  /**
   * Returns a value for the option `dispatcher` of `fetch`. Its first request is not sent, but gets the response of
   * this exchange. Later ones, which follow a redirect, go to the pool.
   */
  handOver(onTaken: () => void): Dispatcher {
    const take = (request: object, handler: object): unknown => {
      if (this.#successor !== undefined) return dispatch(this.#pool, request, handler);
      onTaken();
      this.#successor = handler;
      for (const [method, values] of this.#reports) call(handler, method, values);
      return true;
    };
    return Object.create(null, { dispatch: { value: take } });
  }

  #handler(): object {
    return {
      onRequestStart: (controller: Controller, context: unknown) => {
        this.#start((reason) => controller.abort(reason));
        return this.#report("onRequestStart", [controller, context]);
      },
      onResponseStart: (controller: Controller, status: number, headers: unknown, statusText: string) => {
        this.#begin({ status, statusText, rawHeaders: controller.rawHeaders });
        return this.#report("onResponseStart", [controller, status, headers, statusText]);
      },
      onResponseData: (controller: Controller, chunk: Buffer) => {
        this.#add(chunk);
        return this.#report("onResponseData", [controller, chunk]);
      },
      onResponseEnd: (controller: Controller, trailers: unknown) => {
        this.isComplete = true;
        return this.#report("onResponseEnd", [controller, trailers]);
      },
      onResponseError: (controller: Controller, cause: unknown) => {
        this.#fail(cause);
        return this.#report("onResponseError", [controller, cause]);
      },
    };
  }

  #olderHandler(): object {
    return {
      onConnect: (abort: (reason: unknown) => void) => {
        this.#start(abort);
        return this.#report("onConnect", [abort]);
      },
      onHeaders: (status: number, rawHeaders: readonly Buffer[], resume: unknown, statusText: string) => {
        this.#begin({ status, statusText, rawHeaders });
        return this.#report("onHeaders", [status, rawHeaders, resume, statusText]);
      },
      onData: (chunk: Buffer) => {
        this.#add(chunk);
        return this.#report("onData", [chunk]);
      },
      onComplete: (trailers: unknown) => {
        this.isComplete = true;
        return this.#report("onComplete", [trailers]);
      },
      onError: (cause: unknown) => {
        this.#fail(cause);
        return this.#report("onError", [cause]);
      },
    };
  }

  #start(abort: (reason: unknown) => void): void {
    this.#abort = abort;
    if (this.#aborted !== undefined) abort(this.#aborted.reason);
  }

  #begin(head: ResponseHead): void {
    if (head.status < 200) return;
    this.head = head;
    this.#onSettled();
  }

  #add(chunk: Buffer): void {
    if (this.#successor === undefined) this.chunks.push(chunk);
  }

  #fail(cause: unknown): void {
    this.failure = { cause };
    this.#onSettled();
  }

  /** The result `false` of an older handler pauses the connection. */
  #report(method: string, values: unknown[]): unknown {
    if (this.#successor !== undefined) return call(this.#successor, method, values);
    this.#reports.push([method, values]);
    return true;
  }
}

const call = (target: object, method: string, values: readonly unknown[]): unknown =>
  Reflect.apply(Reflect.get(target, method), target, values);

const dispatch = (pool: Dispatcher, request: object, handler: object): unknown =>
  call(pool, "dispatch", [request, handler]);
