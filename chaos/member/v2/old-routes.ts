/*
 * Answers a route of an older release with status 404, like etcd 3.6, and with one line that names today's equivalent.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { unescape as percentDecoded } from "node:querystring";
import { TLSSocket } from "node:tls";
import { sendText } from "../http/responses.ts";
import { keyEquivalent, shellLine } from "./equivalents.ts";
import { KeyError } from "./errors.ts";
import { formOf, keyOf, peerUrlsOf, readBody } from "./form.ts";
import { keyRequestOf } from "./key-request.ts";

/** A larger value is of no use in a line for the shell. */
const bodyBytesMax = 64 * 1024;
const disabled = "API v2 needs --enable-v2";

export async function serveOldRoute(url: URL, request: IncomingMessage, response: ServerResponse): Promise<void> {
  let hint: string;
  try {
    hint = hintFor(url, request, await readBody(request, bodyBytesMax));
  } catch (error) {
    if (!(error instanceof KeyError)) throw error;
    hint = `${disabled}; with API v3 use etcdctl get, put, del or watch`;
  }
  sendText(response, 404, `404 page not found: ${hint}\n`);
}

function hintFor(url: URL, request: IncomingMessage, body: Buffer): string {
  const { method = "GET", headers, socket } = request;
  const origin = `${socket instanceof TLSSocket ? "https" : "http"}://${headers.host ?? "127.0.0.1:2379"}`;
  const etcdctl = (...words: readonly string[]): string => shellLine(["etcdctl", `--endpoints=${origin}`, ...words]);
  const instead = (line: string): string => `${disabled}; with API v3 use: ${line}`;
  const key = keyOf(url);
  if (key !== undefined)
    return instead(keyEquivalent(keyRequestOf(method, key, formOf(request, url, body)), etcdctl()));
  const [, version, route, operand = "", name = ""] = url.pathname.split("/").map((part) => percentDecoded(part));
  if (version === "v3alpha")
    return `the prefix /v3alpha is now /v3; use: ${origin}${url.pathname.replace("alpha", "")}`;
  if (version === "config") {
    const level = /debug|info|warn|error/.exec(body.toString().toLowerCase())?.[0] ?? "debug";
    return `the log level is set at the start; use: etcd --log-level=${level}`;
  }
  if (route === "auth")
    return `users and roles are those of API v3; use: ${etcdctl(...authWords(method, operand, name))}`;
  if (route === "members" || route === "machines") return instead(etcdctl(...memberWords(method, operand, body)));
  if (route === "stats" && operand === "store") return instead(shellLine(["curl", `${origin}/metrics`]));
  if (route === "stats" && operand === "self") return instead(etcdctl("endpoint", "status", "-w", "table"));
  if (route === "stats" && operand === "leader") return instead(etcdctl(...clusterStatus));
  return "with --enable-v2, API v2 has /v2/keys, /v2/members, /v2/machines and /v2/stats/self, leader and store";
}

const clusterStatus = ["endpoint", "status", "--cluster", "-w", "table"];

function memberWords(method: string, id: string, body: Buffer): readonly string[] {
  const urls = `--peer-urls=${peerUrlsOf(body)?.join(",") ?? "URL"}`;
  if (method === "POST") return ["member", "add", "NAME", urls];
  if (method === "PUT") return ["member", "update", id, urls];
  if (method === "DELETE") return ["member", "remove", id];
  return id === "leader" ? clusterStatus : ["member", "list"];
}

function authWords(method: string, subject: string, name: string): readonly string[] {
  if (subject !== "users" && subject !== "roles") {
    return ["auth", method === "PUT" ? "enable" : method === "DELETE" ? "disable" : "status"];
  }
  const verb = method === "PUT" ? "add" : method === "DELETE" ? "delete" : "get";
  return [subject.slice(0, -1), ...(name === "" ? ["list"] : [verb, name])];
}
