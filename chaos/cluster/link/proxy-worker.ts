/*
 * The thread behind `proxy-thread.ts`. It answers each request with one message, in order.
 */
import { randomInt } from "node:crypto";
import { on } from "node:events";
import { parentPort } from "node:worker_threads";
import { connectionOwner } from "./connection-owner.ts";
import type { Link } from "./links.ts";
import { LinkProxy, type LinkState } from "./proxy.ts";

export type ProxyRequest =
  /** Answered with the port of the member's proxy. */
  | { readonly type: "member"; readonly name: string; readonly port: number }
  /** Answered with the flag that sends the member to proxies of its own. */
  | { readonly type: "sender"; readonly name: string }
  | { readonly type: "process"; readonly name: string; readonly pid: number | undefined }
  | { readonly type: "links"; readonly links: readonly Link[]; readonly state: LinkState };

const host = "127.0.0.1";
const processes = new Map<string, Extract<ProxyRequest, { type: "process" }>>();
const proxy = new LinkProxy({
  senderOf: (dialled) => connectionOwner(dialled, [...processes.values()]),
  random: { below: (bound) => randomInt(bound) },
});

async function handle(request: ProxyRequest): Promise<number | string> {
  if (request.type === "sender") return proxy.addSender(request.name);
  if (request.type === "member") return proxy.addMember(request.name, { at: host, to: { host, port: request.port } });
  if (request.type === "process") {
    processes.set(request.name, request);
    // The process may have connected before its id arrived here.
    proxy.closeUnknown();
  } else proxy.setLinks(request.links, request.state);
  return 0;
}

if (parentPort !== null) {
  for await (const [request] of on(parentPort, "message")) parentPort.postMessage(await handle(request));
}
