/*
 * Sends complete HTTP responses with the headers of Go's server.
 */
import type { IncomingMessage, ServerResponse } from "node:http";

/** Answers 405 and returns false if the request has another method. */
export function allowsMethod(request: IncomingMessage, response: ServerResponse, methods: readonly string[]): boolean {
  if (methods.includes(request.method ?? "")) return true;
  response.setHeader("allow", methods.join(","));
  sendText(response, 405, "Method Not Allowed\n");
  return false;
}

/** Sends a text with the headers of Go's `http.Error`. Browsers must not guess another content type. */
export function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader("x-content-type-options", "nosniff");
  sendPlain(response, text);
}

export function sendPlain(response: ServerResponse, text: string): void {
  response.setHeader("content-type", "text/plain; charset=utf-8");
  response.end(text);
}

export function sendJson(response: ServerResponse, value: unknown, type = "application/json"): void {
  response.setHeader("content-type", type);
  response.end(JSON.stringify(value));
}

/** Sends JSON and a line end, like Go's `json.Encoder`. */
export function sendJsonLine(response: ServerResponse, status: number, value: unknown): void {
  response.statusCode = status;
  response.setHeader("content-type", "application/json");
  response.end(`${JSON.stringify(value)}\n`);
}

/** Returns a signal that is aborted when the response is complete or its client has disconnected. */
export function closeSignal(response: ServerResponse): AbortSignal {
  const abort = new AbortController();
  if (response.destroyed) abort.abort();
  // Without a reason, each request would pay for the stack trace of an exception.
  else response.once("close", () => abort.abort("closed"));
  return abort.signal;
}
