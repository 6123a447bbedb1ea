/*
 * The HTTP/1.1 side of a proxy endpoint: the JSON gateway, and the two paths that client libraries ask before they use it.
 * The member answers all other paths.
 */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { fromBinary } from "@bufbuild/protobuf";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import { type StatusResponse, StatusResponseSchema } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { CallTarget } from "../../../member/calls/call-router.ts";
import { createHttpServer } from "../../../member/http/http-server.ts";
import { type JsonGatewayOptions, serveJson } from "../../../member/http/json/gateway.ts";
import { takesStream } from "../../../member/http/json/routes.ts";
import { webSocketHandler } from "../../../member/http/json/web-socket.ts";
import { sendJsonLine, sendText } from "../../../member/http/responses.ts";
import { type Forwarding, forwardHttp } from "./forward-http.ts";

export function proxyHttp(gateway: JsonGatewayOptions, forwarding: Forwarding): Server {
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    const path = pathOf(request);
    if (path.startsWith("/v3/")) serveJson(gateway, path, request, response);
    else if (path === "/version") answerFromStatus(gateway.target, response, versionsOf);
    else if (path === "/health") answerFromStatus(gateway.target, response, healthOf);
    else forwardHttp(forwarding, request, response);
  };
  const serveWebSocket = webSocketHandler(gateway);
  return createHttpServer(serve, {
    isEndless: (request) => takesStream(pathOf(request)),
    takeOver: (request, socket, head) => serveWebSocket(pathOf(request), request, socket, head),
  });
}

const pathOf = ({ url = "/" }: IncomingMessage): string => url.replace(/\?.*/, "").replace(/^\/v3beta\//, "/v3/");

type HttpAnswer = readonly [status: number, body: unknown];

const versionsOf = ({ version }: StatusResponse): HttpAnswer => [
  200,
  { etcdserver: version, etcdcluster: version.replace(/^(\d+\.\d+).*/, "$1.0") },
];

function healthOf({ leader, errors }: StatusResponse): HttpAnswer {
  const reason = leader === 0n ? "RAFT NO LEADER" : errors.join(", ");
  return [reason === "" ? 200 : 503, { health: `${reason === ""}`, reason }];
}

function answerFromStatus(
  target: CallTarget,
  response: ServerResponse,
  answerOf: (status: StatusResponse) => HttpAnswer,
): void {
  const cancel = target.unary(
    unaryCalls.status.path,
    new Uint8Array(0),
    { requireLeader: false },
    {
      answer: (bytes) => sendJsonLine(response, ...answerOf(fromBinary(StatusResponseSchema, bytes))),
      fail: ({ text }) => sendText(response, 503, `${text}\n`),
    },
  );
  response.once("close", () => {
    if (!response.writableFinished) cancel();
  });
}
