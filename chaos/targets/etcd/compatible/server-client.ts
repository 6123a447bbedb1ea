/*
 * The client of a server that differs from etcd. It keeps the drill's keys apart from the server's own, and marks the
 * fields that the server does not fill as unreported, so that the checks judge all others.
 */
import { type KeyValue, noLease, type Request, revisionOf, type WatchReply } from "../../../../core/index.ts";
import { unreported } from "../../../../scenarios/history/operations.ts";
import {
  type CallResult,
  type CallSettings,
  type ClientOptions,
  EtcdClient,
  type Pending,
} from "../../../client/client.ts";
import { ClusterError } from "../../../cluster/cluster-error.ts";
import type { MemberAddresses } from "../../../cluster/member-flags.ts";
import { emptyRead } from "../../../drill/members/cluster.ts";
import { KeyScope } from "../../nodes/keys/key-scope.ts";
import { ScopedClient } from "../../nodes/keys/scoped-client.ts";
import { has, type ServerApi } from "./features.ts";

/**
 * @returns undefined if the clients for etcd will do
 * @throws ClusterError if the server does not answer
 */
export async function serverClientsOf(
  api: ServerApi | undefined,
  addresses: readonly MemberAddresses[],
): Promise<EtcdClient[] | undefined> {
  if (api === undefined || (!api.hasOwnKeys && has(api, "versions", "plainEvents", "guardedDeleteOfNew")))
    return undefined;
  const options = addresses.map(({ clientUrl }) => ({ endpoint: new URL(clientUrl).host }));
  const first = options[0] && new EtcdClient(options[0]);
  const answer = await first?.ask(emptyRead, { timeoutMs: 15_000 }).finally(() => first.close());
  if (answer === undefined) throw new ClusterError("the server stopped answering right after its start");
  return options.map((each) => new ServerClient(each, api, answer.header.revision));
}

class ServerClient extends ScopedClient {
  readonly #api: ServerApi;

  /** @param startRevision the current revision of the store */
  constructor(options: ClientOptions, api: ServerApi, startRevision: number) {
    super(options, new ServerScope(api, startRevision), undefined);
    this.#api = api;
  }

  override call(request: Request, settings?: CallSettings): Pending<CallResult> {
    if (has(this.#api, "guardedDeleteOfNew") || !deletesIfNew(request)) return super.call(request, settings);
    // A plan cannot leave this call out: the revision is the one that its client has last seen.
    return { result: Promise.resolve({ type: "connectionRefused" }), cancel: () => undefined };
  }
}

const deletesIfNew = (request: Request): boolean =>
  request.type === "txn" &&
  request.success.some(({ type }) => type === "deleteRange") &&
  request.compares.some(({ operand }) => operand.target === "mod" && operand.number === 0);

/** The drill owns the server, so unlike on an operator's nodes it may send every request. */
class ServerScope extends KeyScope {
  readonly #api: ServerApi;

  constructor(api: ServerApi, startRevision: number) {
    super(0n, startRevision);
    this.#api = api;
  }

  override request(request: Request): Request {
    if (request.type === "compact") return { ...request, revision: this.storeRevision(request.revision) };
    return super.request(request) ?? request;
  }

  protected override keyValue(stored: KeyValue): KeyValue {
    const keyValue = super.keyValue(stored);
    return has(this.#api, "versions") ? keyValue : { ...keyValue, version: unreported };
  }

  override watchReply(stored: WatchReply): WatchReply {
    const reply = super.watchReply(stored);
    const cleared = { value: new Uint8Array(), version: 0, createRevision: revisionOf(0), lease: noLease };
    const events = reply.events.map((event) =>
      event.type === "delete" ? { ...event, keyValue: { ...event.keyValue, ...cleared } } : event,
    );
    return { ...reply, events };
  }
}
