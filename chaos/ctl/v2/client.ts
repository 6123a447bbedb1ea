/*
 * Sends the HTTP requests of the etcdctl for API v2. It tries the next endpoint only if a request cannot have had an
 * effect.
 */
import { request as httpRequest } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { shellLine } from "../../member/v2/equivalents.ts";
import { CtlError } from "../failure.ts";

export const v2Exit = { badArguments: 1, serverError: 4, notHealthy: 5 } as const;

/** The old client prints two spaces after "Error:". */
export const v2Error = (text: string, exitCode: number = v2Exit.serverError): CtlError =>
  new CtlError(` ${text}`, exitCode);

export class V2Disabled extends Error {
  override readonly name = "V2Disabled";
}

export interface V2ClientOptions extends Pick<RequestOptions, "ca" | "cert" | "key" | "auth"> {
  readonly endpoints: readonly string[];
  /** Time limits for a connection, and for an answer other than that of a watch. */
  readonly connectMs: number;
  readonly totalMs: number;
  readonly debug: boolean;
}

export interface V2Request {
  readonly method: string;
  readonly path: string;
  readonly body?: URLSearchParams | { readonly peerURLs: readonly string[] };
  readonly waits?: boolean;
}

type Outcome =
  | { readonly status: number; readonly index: number; readonly isJson: boolean; readonly text: string }
  | { readonly problem: string; readonly wasSent: boolean };

export class V2Client {
  readonly #options: V2ClientOptions;

  constructor(options: V2ClientOptions) {
    this.#options = options;
  }

  /** @returns `body`: undefined if it is empty. @throws CtlError, V2Disabled */
  async call<Body>(request: V2Request): Promise<{ readonly body: Body | undefined; readonly index: number }> {
    const problems: string[] = [];
    for (const endpoint of this.#options.endpoints) {
      const outcome = await this.send(endpoint, request);
      if ("status" in outcome) return { body: bodyOf(endpoint, outcome), index: outcome.index };
      if (outcome.wasSent && request.method !== "GET") {
        throw v2Error(`${endpoint}: ${outcome.problem}; the change may have been applied`);
      }
      problems.push(`error #${problems.length}: ${endpoint}: ${outcome.problem}`);
    }
    throw v2Error(`client: etcd cluster is unavailable or misconfigured; ${problems.join("; ")}`);
  }

  send(endpoint: string, { method, path, body, waits }: V2Request): Promise<Outcome> {
    const { ca, cert, key, auth, connectMs, totalMs, debug } = this.#options;
    const url = `${endpoint}${path}`;
    const isForm = body instanceof URLSearchParams;
    const data = isForm ? String(body) : body && JSON.stringify(body);
    const headers = { "content-type": isForm ? "application/x-www-form-urlencoded" : "application/json" };
    if (debug)
      process.stderr.write(`cURL Command: ${shellLine(["curl", "-X", method, url, ...(data ? ["-d", data] : [])])}\n`);
    const isTls = url.startsWith("https:");
    return new Promise((resolve) => {
      let wasSent = false;
      const fail = (error: unknown): void => resolve({ problem: problemOf(error, isTls), wasSent });
      try {
        const options = { method, headers, ca, cert, key, auth, agent: false, timeout: connectMs };
        const request = (isTls ? httpsRequest : httpRequest)(url, options, (response) => {
          if (waits === true) request.setTimeout(0);
          const pieces: Buffer[] = [];
          response.on("data", (piece: Buffer) => pieces.push(piece));
          // A watch that loses its member ends like one without a change. Its index tells where to continue.
          response.on("error", (error) => (waits === true ? pieces.splice(0) : fail(error)));
          response.on("close", () =>
            resolve({
              status: response.statusCode ?? 0,
              index: Number(response.headers["x-etcd-index"] ?? 0),
              isJson: response.headers["content-type"] === "application/json",
              text: Buffer.concat(pieces).toString(),
            }),
          );
        });
        request.once("socket", (socket) =>
          socket.once(isTls ? "secureConnect" : "connect", () => {
            wasSent = true;
            request.setTimeout(totalMs);
          }),
        );
        request.on("timeout", () => request.destroy(new Error("context deadline exceeded")));
        request.on("error", fail).end(data);
      } catch (error) {
        fail(error);
      }
    });
  }
}

function problemOf(error: unknown, isTls: boolean): string {
  const text =
    error instanceof AggregateError
      ? error.errors.join(", ")
      : String(error)
          .replace(/^Error: /, "")
          .trim();
  if (/alert.*certificate/.test(text))
    return "the server requires a valid client certificate: use --cert-file and --key-file";
  if (/self.signed|unable to verify/.test(text)) return `${text}: give the server's authority with --ca-file`;
  if (!/hang up|Parse Error|ECONNRESET/.test(text)) return text;
  return isTls
    ? `${text}; if the server requires a client certificate, use --cert-file and --key-file`
    : `${text}; if the server speaks TLS, use https:// and --ca-file`;
}

function bodyOf<Body>(
  endpoint: string,
  { status, isJson, text }: Extract<Outcome, { text: string }>,
): Body | undefined {
  if (status === 404 && !isJson) throw new V2Disabled(`${endpoint} does not serve API v2, which needs --enable-v2`);
  if (status < 300 && text === "") return undefined;
  let body: Body & { errorCode?: number; message?: string; cause?: string; index?: number };
  try {
    body = JSON.parse(text);
  } catch {
    throw v2Error(`${endpoint} answered with status ${status}: ${text.slice(0, 200).trim()}; check --endpoints`);
  }
  if (status < 300) return body;
  const { errorCode, message = text, cause = "", index } = body;
  if (errorCode === undefined) throw v2Error(message, v2Exit.badArguments);
  throw v2Error(`${errorCode}: ${message} (${cause}) [${index}]`);
}
