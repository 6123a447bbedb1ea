/*
 * The private parts of node:http that read the real clock, or keep state for the whole thread.
 * Source: lib/_http_*.js of Node.
 */

import http, { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import process from "node:process";
import { probed, requireMembers } from "./probe.ts";

/** Call it first while Node's own methods are in place. @throws NodeReleaseError */
export const httpInternals = probed("the module node:http", () => {
  requireMembers(ServerResponse.prototype, { _storeHeader: "function" });
  requireMembers(new ServerResponse(new IncomingMessage(new Socket())).writeHead(200), { _header: "string" });
  const storeHeader: (...given: unknown[]) => void = Reflect.get(ServerResponse.prototype, "_storeHeader");
  const agentHolder: object = Object(process.getBuiltinModule("_http_agent"));
  if (Reflect.get(agentHolder, "globalAgent") !== http.globalAgent) throw new Error("the global agent has moved");
  return {
    /** The object in which Node's own code looks for `globalAgent`. */
    agentHolder,
    /** The methods of `http.Server.prototype` that close connections in the same order in each run. */
    serverMethods: {
      closeAllConnections: inFixedOrder(http.Server.prototype.closeAllConnections),
      closeIdleConnections: inFixedOrder(http.Server.prototype.closeIdleConnections),
    },
    /** The methods of `ServerResponse.prototype` that take the header Date from the global `Date`, not from the real clock. */
    responseMethods: {
      _storeHeader(this: ServerResponse & { _header: string }, ...given: unknown[]): void {
        const { sendDate } = this;
        this.sendDate = false;
        storeHeader.apply(this, given);
        this.sendDate = sendDate;
        if (sendDate && !/\r\ndate:/i.test(this._header))
          this._header = this._header.replace(/\r\n(?=Connection:|\r\n)/, `\r\nDate: ${new Date().toUTCString()}\r\n`);
      },
    },
  };
});

type Parsers = readonly { getAsyncId(): number }[];

/** Node sorts a server's idle connections by their addresses in memory. This takes the oldest first. */
function inFixedOrder(close: () => void): (this: object) => void {
  return function () {
    const key = Object.getOwnPropertySymbols(this).find(({ description }) => description === "http.server.connections");
    const list: { all(): Parsers; idle(): Parsers } | undefined = key && Reflect.get(this, key);
    if (key === undefined || list === undefined) return close.call(this);
    const idle = [...list.idle()].sort((a, b) => a.getAsyncId() - b.getAsyncId());
    const [isIdle, waiting] = [new Set(idle), idle.values()];
    // The other connections keep their places.
    const all = list.all().map((parser) => (isIdle.has(parser) ? waiting.next().value : parser));
    close.call({ [key]: { idle: () => idle, all: () => all } });
  };
}

/**
 * Frees and empties the HTTP parser of the handle's socket, if it has one. Node uses a parser for many sockets, and
 * each of them keeps it. So a parser that still knew its last socket would join all runs of a thread into one chain.
 */
export function freeParserOf(handle: object): void {
  for (const symbol of Object.getOwnPropertySymbols(handle)) {
    const parser: { remove(): void; close(): void } | undefined = Object(Reflect.get(handle, symbol)).parser;
    if (parser?.constructor.name !== "HTTPParser") continue;
    parser.remove();
    parser.close();
    for (const key of Reflect.ownKeys(parser)) Reflect.set(parser, key, null);
  }
}

/** Whether an HTTP server has set this real timer, to compare the age of its requests with the real clock. */
export const checksConnections = (timer: object): boolean =>
  /checkConnections/.test(Object(Reflect.get(timer, "_onTimeout")).name);
