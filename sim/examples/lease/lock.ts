// Tests a lock with leases and fencing tokens through its model. See node_modules/faultline/docs/store-files.md.
import { setting, store } from "faultline";

/** What a restart of the server does to a lease. "renews" is a bug. */
const restart = setting("restart", ["renews", "revokes"]);

const leaseMs = 500;
/** The server's clock may run fast or slow. */
const driftMs = 0.05 * leaseMs;

async function post(url: string, call: string, key: string, ...numbers: number[]): Promise<unknown> {
  const response = await fetch([url, call, encodeURIComponent(key), ...numbers].join("/"), { method: "POST" });
  return response.json();
}

export default store({
  inProcess: true,
  nodes: 1,
  ports: ["http"],
  promises: [],
  start: ({ directory, host, ports }) => [
    ...["node", `${import.meta.dirname}/server.ts`],
    ...[directory, host, ports.http, leaseMs, restart],
  ],
  connect: ({ host, ports }) => `http://${host}:${ports.http}`,
  isNotDone: ({ cause }) => Object(cause).code === "ECONNREFUSED",

  model: {
    // The lease of `token` ends at some time from `earliest` to `latest`.
    initial: { token: 0, earliest: 0, latest: 0, value: null as number | null },
    calls: {
      // Returns a token, or null if the server refuses.
      acquire: {
        run: (url, key) => post(url, "acquire", key),
        *next(lock, _input, { output, start, end }) {
          // A grant whose answer is lost causes only refusals, which are always right.
          if (output === null || output === undefined) yield lock;
          else if (typeof output === "number" && output > lock.token && end >= lock.earliest)
            yield { ...lock, token: output, earliest: start + leaseMs - driftMs, latest: end + leaseMs + driftMs };
        },
      },
      // Returns whether the server has accepted the token.
      write: {
        inputFrom: "acquire",
        run: (url, key, [token, value]: [number, number]) => post(url, "write", key, token, value),
        *next(lock, [token, value]: [number, number], { output, start }) {
          // A write whose answer is lost may have changed the value.
          if (output === false) yield lock;
          else if (token === lock.token && start <= lock.latest) yield { ...lock, value };
        },
      },
      read: {
        run: (url, key) => post(url, "read", key),
        allows: (lock, _input, output) => output === lock.value,
      },
    },
  },
});
