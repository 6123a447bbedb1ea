/*
 * A client whose calls, watches and keep-alives stay inside a key scope.
 */
import type { LeaseId, Request } from "../../../../core/index.ts";
import type {
  CallResult,
  CallSettings,
  ClientOptions,
  KeepAliveResult,
  Pending,
  WatchHandlers,
  WatchStream,
} from "../../../client/client.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import type { Credentials } from "../../../cluster/credentials.ts";
import type { KeyScope } from "./key-scope.ts";
import { LoggedInClient } from "./logged-in-client.ts";

/** Says why the server must not get the request. The client then refuses it as UNIMPLEMENTED. */
type WhyNot = (request: Request) => string | undefined;

export class ScopedClient extends LoggedInClient {
  readonly #scope: KeyScope;
  readonly #whyNot: WhyNot | undefined;

  constructor(options: ClientOptions, scope: KeyScope, user: Credentials["user"], whyNot?: WhyNot) {
    super(options, user);
    this.#scope = scope;
    this.#whyNot = whyNot;
  }

  /** @throws ClusterError for a request that would affect the whole cluster */
  override call(request: Request, settings?: CallSettings): Pending<CallResult> {
    const text = this.#whyNot?.(request);
    if (text !== undefined)
      return {
        result: Promise.resolve({ type: "status", code: "UNIMPLEMENTED", text, isNotDone: true }),
        cancel: () => undefined,
      };
    const scope = this.#scope;
    const scoped = scope.request(request);
    if (scoped === undefined) throw new ClusterError(`a drill never sends ${request.type} to an operator's nodes`);
    const { result, cancel } = super.call(scoped, settings);
    const translate = (it: CallResult): CallResult =>
      it.type === "reply"
        ? { ...it, reply: { ok: true, header: scope.header(it.reply.header), answer: scope.answer(it.reply.answer) } }
        : it;
    return { result: result.then(translate), cancel };
  }

  override keepAlive(leaseId: LeaseId, settings?: CallSettings): Pending<KeepAliveResult> {
    const { result, cancel } = super.keepAlive(this.#scope.storeLease(leaseId), settings);
    const translate = (it: KeepAliveResult): KeepAliveResult =>
      it.type === "reply"
        ? { ...it, reply: { ...it.reply, leaseId, header: this.#scope.header(it.reply.header) } }
        : it;
    return { result: result.then(translate), cancel };
  }

  override watch(handlers: WatchHandlers, settings?: CallSettings): WatchStream {
    const scope = this.#scope;
    const stream = super.watch({ ...handlers, reply: (reply) => handlers.reply(scope.watchReply(reply)) }, settings);
    const request: WatchStream["request"] = (it) =>
      stream.request(
        it.type === "watchCreate"
          ? { ...it, ...scope.range(it), startRevision: scope.storeRevision(it.startRevision) }
          : it,
      );
    return { ...stream, request };
  }
}
