/*
 * Passes an HTTP request on to the member, such as `/readyz`, `/metrics` or a call of API v2. The history does not record
 * it. A probe takes the client's network before the request and before the response, so that both meet its faults.
 */
import { type IncomingMessage, type ServerResponse, request as send } from "node:http";
import { text } from "node:stream/consumers";

export interface Forwarding {
  /** Undefined: the member is simulated, and has no such paths. */
  readonly memberUrl: string | undefined;
  /** Calls `work` when the client's network has carried a call to the member and back. A broken one resets the client. */
  readonly whenReachable: (work: () => void) => void;
  /** Replaces the URLs of the members in a text. */
  readonly withOwnUrls: (text: string) => string;
}

const memberLists = /^\/v2\/(?:members|machines)\b/;

export function forwardHttp(forwarding: Forwarding, request: IncomingMessage, response: ServerResponse): void {
  const { memberUrl, whenReachable, withOwnUrls } = forwarding;
  const { method, url: path = "/" } = request;
  if (memberUrl === undefined) {
    response.writeHead(404).end();
    return;
  }
  const breakOff = (): void => void response.destroy();
  const answer = (incoming: IncomingMessage): void => {
    const {
      connection: _connection,
      "transfer-encoding": _encoding,
      "content-length": _length,
      ...kept
    } = incoming.headers;
    response.writeHead(incoming.statusCode ?? 502, kept);
    if (memberLists.test(path)) text(incoming).then((list) => response.end(withOwnUrls(list)), breakOff);
    else {
      // A watch of API v2 sends its headers at once, and each event later.
      incoming.on("data", (bytes: Buffer) => {
        incoming.pause();
        whenReachable(() => response.write(bytes, () => incoming.resume()));
      });
      incoming.once("end", () => whenReachable(() => response.end()));
      response.flushHeaders();
    }
  };
  whenReachable(() => {
    const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !name.startsWith(":")));
    const outgoing = send(memberUrl, { method, path, headers, agent: false }, (incoming) => {
      incoming.on("error", breakOff);
      whenReachable(() => answer(incoming));
    });
    outgoing.on("error", breakOff);
    response.once("close", () => outgoing.destroy());
    request.pipe(outgoing);
  });
}
