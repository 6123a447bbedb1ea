/*
 * Lets Node's own `fetch` run in virtual time. It finds the simulated network through `net.connect`, like any client.
 * Three things would differ from one run to the next: its pool of connections, its parser, and its garbage.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { withoutMasks } from "../in-process/net/web-socket.ts";
import { fetchInternals, withFetchMode } from "../internals/fetch.ts";
import { replace } from "../sandbox/replace.ts";
import { shortFetch } from "./client-short-fetch.ts";

const nodeFetch = fetch;
/** With 250 timings in its buffer, Node sets a real immediate for each response, and the world must wait for a turn. */
const clearTimings = (): void => Reflect.apply(clearResourceTimings, realPerformance, []);
const realPerformance = performance;
const { clearResourceTimings } = performance;

const requestSent = "undici:client:sendHeaders";

/** The global `WebSocket` uses the same pool, and would mask its frames with real random bytes. */
function unmaskWebSocket(message: unknown): void {
  const { request, socket }: { readonly request: { readonly upgrade?: unknown }; readonly socket: Socket } =
    Object(message);
  if (request.upgrade === "websocket") withoutMasks(socket);
}

/** Gives `fetch` an empty pool. @returns a function that restores the earlier one */
export function useNodeFetch(): () => void {
  const { Pool, use, uses } = fetchInternals();
  // These limits share a timer that outlives the run. Each call of a store file has an earlier limit.
  const pool = withFetchMode(new Pool({ headersTimeout: 0, bodyTimeout: 0, connect: { timeout: 0 } }));
  const restorePool = use(pool);
  // If the collector took a response with an unread body, Node would close its connection at an arbitrary moment.
  const responses: Response[] = [];
  const keeping: typeof fetch = async (...given) => {
    clearTimings();
    const response = await nodeFetch(...given);
    responses.push(response);
    return response;
  };
  const poolOf = () => (uses(pool) ? pool : undefined);
  const restoreFetch = replace(globalThis, { fetch: shortFetch(keeping, poolOf) });
  subscribe(requestSent, unmaskWebSocket);
  return () => {
    unsubscribe(requestSent, unmaskWebSocket);
    restoreFetch();
    restorePool();
  };
}
