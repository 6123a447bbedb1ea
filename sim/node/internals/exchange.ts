/*
 * One request to the pool of Node's `fetch`, without the streams and objects of the Fetch standard. It records what the
 * pool reports, so that Node's `fetch` can still take the request over.
 */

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
    dispatch(pool, request, this.#handler());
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
        this.#report("onRequestStart", [controller, context]);
      },
      onResponseStart: (controller: Controller, status: number, headers: unknown, statusText: string) => {
        this.#begin({ status, statusText, rawHeaders: controller.rawHeaders });
        this.#report("onResponseStart", [controller, status, headers, statusText]);
      },
      onResponseData: (controller: Controller, chunk: Buffer) => {
        this.#add(chunk);
        this.#report("onResponseData", [controller, chunk]);
      },
      onResponseEnd: (controller: Controller, trailers: unknown) => {
        this.isComplete = true;
        this.#report("onResponseEnd", [controller, trailers]);
      },
      onResponseError: (controller: Controller, cause: unknown) => {
        this.#fail(cause);
        this.#report("onResponseError", [controller, cause]);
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

  #report(method: string, values: unknown[]): void {
    if (this.#successor === undefined) this.#reports.push([method, values]);
    else call(this.#successor, method, values);
  }
}

const call = (target: object, method: string, values: readonly unknown[]): unknown =>
  Reflect.apply(Reflect.get(target, method), target, values);

const dispatch = (pool: Dispatcher, request: object, handler: object): unknown =>
  call(pool, "dispatch", [request, handler]);
