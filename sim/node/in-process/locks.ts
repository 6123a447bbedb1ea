/*
 * `navigator.locks` within one process. Node's own locks belong to all threads. Source: "Web Locks API" of the W3C.
 */

import { phases, type ScriptProcess } from "./loop/process.ts";

interface Options {
  readonly mode?: string;
  readonly ifAvailable?: boolean;
  readonly steal?: boolean;
  readonly signal?: AbortSignal;
}

interface Request {
  readonly name: string;
  readonly mode: string;
  isHeld: boolean;
  grant(): void;
}

type Work = (lock: object | null) => unknown;

const real: { request(...given: unknown[]): Promise<unknown> } = Reflect.get(navigator, "locks");

export function locksOf(owner: ScriptProcess): object {
  /** In the order of the calls. */
  const requests = new Set<Request>();
  const isFree = (request: Request): boolean => {
    const named = [...requests].filter(({ name }) => name === request.name);
    const earlier = named.slice(0, named.indexOf(request));
    return earlier.length === 0 || [request, ...earlier].every(({ mode }) => mode === "shared");
  };
  const grantAll = (): void => {
    for (const request of requests) if (!request.isHeld && isFree(request)) request.grant();
  };
  const listed = (isHeld: boolean) =>
    [...requests].flatMap((it) => (it.isHeld === isHeld ? { name: it.name, mode: it.mode, clientId: "node-1-0" } : []));

  function request(name: string, { mode = "exclusive", ifAvailable, steal, signal }: Options, work: Work) {
    const { promise, resolve, reject } = Promise.withResolvers();
    const release = (): void => void (requests.delete(own) && grantAll());
    let hasBegun = false;
    const run = owner.bound((lock: object | null): void => {
      if (signal?.aborted) return;
      hasBegun = true;
      void Promise.try(work, lock).finally(release).then(resolve, reject);
    });
    const grant = (): void => {
      own.isHeld = true;
      owner.post(phases.check, () => run({ name, mode }));
    };
    const own: Request = { name, mode, isHeld: false, grant };
    requests.add(own);
    if (steal) owner.refuse("steals a lock");
    signal?.addEventListener("abort", () => {
      if (hasBegun) return;
      release();
      reject(signal.reason);
    });
    // Node answers at once if it can. With a signal, it does so in a promise job, which an abort can precede.
    own.isHeld = isFree(own);
    if (own.isHeld && signal) void Promise.resolve({ name, mode }).then(run);
    else if (own.isHeld) run({ name, mode });
    else if (ifAvailable && requests.delete(own)) run(null);
    return promise;
  }

  return {
    async request(name: unknown, ...rest: [second: unknown, third?: unknown]): Promise<unknown> {
      const [given, work] = rest[1] === undefined ? [undefined, rest[0]] : rest;
      const options = typeof given === "function" ? {} : (given ?? {});
      if (isPlain(name, options, work)) return request(`${name}`, options, work);
      // Node rejects each of these calls before it asks for the lock.
      return real.request(name, ...rest);
    },
    query: async () => ({ held: listed(true), pending: listed(false) }),
  };
}

function isPlain(name: unknown, options: Options, work: unknown): work is Work {
  if (typeof name === "symbol" || typeof work !== "function" || typeof options !== "object") return false;
  const { mode = "exclusive", ifAvailable, steal, signal } = options;
  const isSignal = signal === undefined || (signal instanceof AbortSignal && !signal.aborted && !ifAvailable && !steal);
  return isSignal && !`${name}`.startsWith("-") && ["exclusive", "shared"].includes(mode);
}
