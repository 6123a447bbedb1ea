/*
 * The HTTP routes that most members never serve: API v2, the hints for old routes, and the status page. Each is loaded
 * on first use, so that it does not delay the start.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { MemberEvent } from "../../../core/index.ts";
import type { ApiV2, ApiV2Options } from "../v2/api.ts";
import type { StatusPage, StatusPageOptions } from "./status-page.ts";

type Options = Omit<ApiV2Options, "startedMs" | "leaderSinceMs"> & StatusPageOptions & { readonly apiV2: boolean };

export class OptionalRoutes {
  readonly #options: Options;
  readonly #startedMs = Date.now();
  #leaderSinceMs = Date.now();
  #apiV2: Promise<ApiV2> | undefined;
  #page: Promise<StatusPage> | undefined;
  /** These routes read the member's state, which may be outdated before. */
  readonly #published = Promise.withResolvers<void>();

  constructor(options: Options) {
    this.#options = options;
  }

  note(event: MemberEvent): void {
    if (event.type === "leaderChanged") this.#leaderSinceMs = Date.now();
    if (event.type === "published") this.#published.resolve();
    // Keys of API v2 must expire even if no client asks for them.
    if (event.type !== "published" || !this.#options.apiV2) return;
    this.#loadApiV2()
      .then((api) => api.expireNodes())
      .catch((error: unknown) => this.#options.log.error("cannot start API v2", { error: String(error) }));
  }

  /** @returns false for other routes */
  async serve(url: URL, request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    await this.#published.promise;
    // Other clients than browsers get etcd's answer, 404.
    if (url.pathname === "/" && request.method === "GET" && request.headers.accept?.includes("text/html") === true) {
      this.#page ??= import("./status-page.ts").then(({ StatusPage }) => new StatusPage(this.#options));
      await (await this.#page).serve(url, request, response);
      return true;
    }
    if (!/^\/(v2|v3alpha|config\/local\/log)(\/|$)/.test(url.pathname)) return false;
    if (this.#options.apiV2 && (await (await this.#loadApiV2()).serve(url, request, response))) return true;
    await (await import("../v2/old-routes.ts")).serveOldRoute(url, request, response);
    return true;
  }

  #loadApiV2(): Promise<ApiV2> {
    this.#apiV2 ??= import("../v2/api.ts").then(
      ({ ApiV2 }) =>
        new ApiV2({ ...this.#options, startedMs: this.#startedMs, leaderSinceMs: () => this.#leaderSinceMs }),
    );
    return this.#apiV2;
  }
}
