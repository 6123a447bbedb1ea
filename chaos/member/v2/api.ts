/*
 * The entry point of API v2: identifies the user, selects the route, and turns errors into answers.
 */

import { setMaxListeners } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { hexOf, type MemberConfig, refusals } from "../../../core/index.ts";
import type { CallTarget } from "../calls/call-router.ts";
import { allowsMethod, closeSignal, sendJson, sendJsonLine, sendPlain } from "../http/responses.ts";
import type { Log } from "../log/log.ts";
import { CallFailure, ClientGone, OwnClient } from "../services/client.ts";
import { type HttpCallers, isUnauthorized } from "../services/http-callers.ts";
import { KeyError, RouteError } from "./errors.ts";
import { Expiry } from "./expiry.ts";
import { formOf, keyOf, readBody } from "./form.ts";
import { keyRequestOf } from "./key-request.ts";
import { serveKey } from "./keys.ts";
import { type MembersCall, serveMembers } from "./members.ts";
import { leaderStats, type StatsSource, StoreCounts, selfStats } from "./stats.ts";
import { Writer } from "./writer.ts";

export interface ApiV2Options extends StatsSource {
  readonly callers: HttpCallers;
  /** Answers the calls that the member makes for itself. */
  readonly callBridge: CallTarget;
  readonly config: Pick<MemberConfig, "requestBytesMax" | "requestTimeoutMs">;
  readonly log: Log;
}

interface Route {
  readonly methods: readonly string[];
  readonly serve: (call: Omit<MembersCall, "member">) => void | Promise<void>;
}

export class ApiV2 {
  readonly #options: ApiV2Options;
  readonly #writer: Writer;
  readonly #counts = new StoreCounts();

  constructor(options: ApiV2Options) {
    this.#options = options;
    this.#writer = new Writer(options.config.requestTimeoutMs);
  }

  /** Removes expired nodes. Resolves when the member has stopped. */
  expireNodes(): Promise<void> {
    const { callBridge, member, log } = this.#options;
    const own = { requireLeader: false, credential: { type: "member" } } as const;
    const { signal } = new AbortController();
    // Each of the concurrent removals listens to the signal.
    setMaxListeners(0, signal);
    return new Expiry({
      client: new OwnClient(callBridge, own, signal),
      writer: this.#writer,
      role: () => {
        const { id, leaderId, configuration } = member.raft;
        if (leaderId === undefined || configuration.learners.includes(id)) return "passive";
        return leaderId === id ? "leader" : "follower";
      },
      onExpired: () => this.#counts.noteExpired(),
      log,
    }).run();
  }

  /** @returns false if the URL is not a route of this API */
  async serve(url: URL, request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const { callers, config, member } = this.#options;
    const route = this.#routeOf(url);
    if (route === undefined) return false;
    if (!allowsMethod(request, response, route.methods)) return true;
    response.setHeader("X-Etcd-Cluster-Id", hexOf(member.identity.clusterId));
    try {
      // A form takes up to three bytes for each byte of a value.
      const body = await readBody(request, 3 * config.requestBytesMax);
      await route.serve({ client: await callers.clientOf(request, closeSignal(response)), request, body, response });
    } catch (error) {
      if (error instanceof ClientGone || (error instanceof CallFailure && response.headersSent)) response.end();
      else sendError(response, error instanceof CallFailure ? errorOfCall(error, url) : error);
    }
    return true;
  }

  #routeOf(url: URL): Route | undefined {
    const { member } = this.#options;
    const key = keyOf(url);
    if (key !== undefined) {
      return {
        methods: ["HEAD", "GET", "PUT", "POST", "DELETE"],
        serve: ({ client, request, body, response }) =>
          serveKey(
            { member, writer: this.#writer, counts: this.#counts, client, response },
            keyRequestOf(request.method ?? "", key, formOf(request, url, body)),
          ),
      };
    }
    const operand = /^\/v2\/members(?:$|\/)(.*)/.exec(url.pathname)?.[1];
    if (operand !== undefined) {
      return { methods: ["GET", "POST", "DELETE", "PUT"], serve: (call) => serveMembers({ ...call, member }, operand) };
    }
    if (url.pathname === "/v2/machines") {
      const urls = member.members.flatMap(({ clientUrls }) => clientUrls).sort();
      return { methods: ["GET", "HEAD"], serve: ({ response }) => sendPlain(response, urls.join(", ")) };
    }
    const stats = new Map([
      ["/v2/stats/self", selfStats],
      ["/v2/stats/leader", leaderStats],
      ["/v2/stats/store", () => this.#counts.values],
    ]).get(url.pathname);
    return stats && { methods: ["GET"], serve: ({ response }) => sendJson(response, stats(this.#options)) };
  }
}

const spaceRemedy =
  "old revisions count too, so start the members with --auto-compaction-retention, and run etcdctl compaction, defrag and alarm disarm";

function errorOfCall(failure: CallFailure, url: URL): KeyError | RouteError {
  const isKey = keyOf(url) !== undefined;
  const cause = failure.message === refusals.noSpace.text ? `${failure.message}; ${spaceRemedy}` : failure.message;
  if (!isUnauthorized(failure)) return isKey ? new KeyError("internal", cause) : new RouteError(500, failure.message);
  const text = "Insufficient credentials";
  return isKey ? new KeyError("unauthorized", text) : new RouteError(401, text);
}

function sendError(response: ServerResponse, error: unknown): void {
  if (error instanceof KeyError) {
    response.setHeader("X-Etcd-Index", error.body.index);
    sendJsonLine(response, error.status, error.body);
  } else if (error instanceof RouteError) {
    response.statusCode = error.status;
    sendJson(response, { message: error.message });
  } else throw error;
}
