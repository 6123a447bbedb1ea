/*
 * Lets pure code read as a list of steps that take time. A generator does nothing until it is started or given to `yield*`.
 * It continues inside the callback that ends its wait, so the world alone decides the order of all steps.
 */
import type { Later } from "../later.ts";

/** It yields a function that takes its continuation. */
export type Work<Result = void> = Generator<(resume: () => void) => void, Result, void>;

type Done<Result> = (result: Result) => void;
type Fail = (error: unknown) => void;

/** Runs the work up to its first wait, and calls `done` or `fail` at its end. */
export function start<Result>(work: Work<Result>, done: Done<Result>, fail: Fail): void {
  const resume = (): void => {
    let step: ReturnType<typeof work.next>;
    try {
      step = work.next();
    } catch (error) {
      fail(error);
      return;
    }
    if (step.done === true) done(step.value);
    else step.value(resume);
  };
  resume();
}

/** Starts work that no caller waits for. Its error goes to the code that has ended its last wait, such as a timer. */
export const launch = <Result>(work: Work<Result>, done: Done<Result> = () => undefined): void =>
  start(work, done, (error) => {
    throw error;
  });

/** Waits for the first call of `done` or `fail`, which may come at once. */
export function* waitFor<Result = void>(begin: (done: Done<Result>, fail: Fail) => void): Work<Result> {
  let outcome: (() => Result) | undefined;
  let resume: (() => void) | undefined;
  const end = (first: () => Result): void => {
    if (outcome !== undefined) return;
    outcome = first;
    resume?.();
  };
  begin(
    (result) => end(() => result),
    (error) =>
      end(() => {
        throw error;
      }),
  );
  while (outcome === undefined) {
    yield (continuation) => {
      resume = continuation;
    };
  }
  return outcome();
}

/** Waits for an answer. If none comes in time, it cancels the request and returns undefined. */
export const within = <Result>(
  later: Later,
  limitMs: number,
  ask: (answer: Done<Result>) => () => void,
): Work<Result | undefined> =>
  waitFor((done) => {
    let cancel: (() => void) | undefined;
    later(limitMs, () => {
      cancel?.();
      done(undefined);
    });
    cancel = ask((result) => {
      cancel = undefined;
      done(result);
    });
  });

/** Work that waits for nothing. Its step runs only when the work is started. */
export const atOnce = (step?: () => void): Work => computed(() => step?.());

/** As `atOnce`, for a step with a result. */
export const computed = <Result>(step: () => Result): Work<Result> => waitFor((done) => done(step()));

/** Work whose result is known already. */
export const ready = <Result>(result: Result): Work<Result> => computed(() => result);

/** Waits for that time on the world's clock. */
export const sleep = (later: Later, delayMs: number): Work => waitFor((done) => later(delayMs, done));

type ResultsOf<Works> = { -readonly [At in keyof Works]: Works[At] extends Work<infer Result> ? Result : never };

/** Runs the works side by side. It throws the first error at once, and the other works go on. */
export function all<const Works extends readonly Work<unknown>[]>(works: Works): Work<ResultsOf<Works>>;
export function all(works: readonly Work<unknown>[]): Work<unknown> {
  return waitFor((done, fail) => {
    const results: unknown[] = works.map(() => undefined);
    let left = works.length;
    if (left === 0) done(results);
    for (const [position, work] of works.entries()) {
      const keep = (result: unknown): void => {
        results[position] = result;
        if (--left === 0) done(results);
      };
      start(work, keep, fail);
    }
  });
}

/** Work that has been started in the background. */
export class Task {
  readonly #ended = new Signal();
  #failure: { readonly error: unknown } | undefined;

  constructor(work: Work<unknown>) {
    start(work, this.#ended.abort, (error) => {
      this.#failure = { error };
      this.#ended.abort();
    });
  }

  /** Waits for all of them, and then throws the error of the first that has failed. */
  static *join(tasks: readonly Task[]): Work {
    for (const task of tasks) yield* waitFor((done) => task.#ended.listen(done));
    for (const task of tasks) if (task.#failure !== undefined) throw task.#failure.error;
  }
}

/** Runs one work at a time, in the order of arrival. */
export class Turns {
  /** The first one is in progress. */
  readonly #queue: (() => void)[] = [];

  *take<Result>(work: Work<Result>): Work<Result> {
    yield* waitFor((done) => {
      if (this.#queue.push(done) === 1) done();
    });
    try {
      return yield* work;
    } finally {
      this.#queue.shift();
      this.#queue[0]?.();
    }
  }
}

/** Tells work that it must end. */
export class Signal {
  isAborted = false;
  readonly #listeners = new Set<() => void>();

  /** @param causes each of them aborts this one too */
  constructor(...causes: readonly Signal[]) {
    for (const cause of causes) cause.listen(this.abort);
  }

  readonly abort = (): void => {
    this.isAborted = true;
    for (const listener of this.#listeners) if (this.#listeners.delete(listener)) listener();
  };

  /** Calls the listener once; at once if it is aborted already. Returns the function that removes it. */
  listen(listener: () => void): () => void {
    if (this.isAborted) listener();
    else this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** Items that arrive over time. */
export interface Source<Item> {
  /** Returns undefined after the last item. */
  next(): Work<Item | undefined>;
  /** Gives the rest up. It may be called again. */
  close(): void;
}

/** Passes the items to `take` until that returns true, and closes the source. Returns false if it has ended first. */
export function* readUntil<Item>(source: Source<Item>, take: (item: Item) => boolean): Work<boolean> {
  try {
    for (let item = yield* source.next(); item !== undefined; item = yield* source.next()) if (take(item)) return true;
    return false;
  } finally {
    source.close();
  }
}

export function* readAll<Item>(source: Source<Item>): Work<Item[]> {
  const items: Item[] = [];
  yield* readUntil(source, (item) => items.push(item) === 0);
  return items;
}
