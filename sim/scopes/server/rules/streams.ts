/*
 * Checks the replies on a watch stream and on a keep-alive stream.
 * Source: etcd v3 API, Watch and Lease.
 */
import { type RefusalName, refusals, type StreamReply, textOfBytes, type WatchReply } from "../../../../core/index.ts";
import { isInside, type KvChange, mayBeCompactedAway } from "../../../../scenarios/history/etcd-model/kv.ts";
import { refusalOfAccess } from "../../store/model/access.ts";
import { LeaseGrant } from "../../store/model/lease-grant.ts";
import { show } from "../../store/rules/expect.ts";
import type { FollowedLog } from "../followed-log.ts";
import type { WatchStep } from "../plan.ts";
import type { Exchange, Login } from "./exchange.ts";
import { fail } from "./failure.ts";
import type { LeasePromises } from "./lease-promises.ts";
import { mayRefuse } from "./refusals.ts";

export interface Stream {
  readonly exchange: Exchange;
  /** The number of requests that the client sends. */
  readonly requests: number;
  /** True while a request has no reply. */
  readonly isWaiting: boolean;
  check(reply: StreamReply, nowMs: number): void;
  checkEnd(refusal: RefusalName | undefined): void;
}

type Access = ReturnType<Exchange["accessAt"]>;

function checkRefusal(
  { exchange, requests }: Stream,
  log: FollowedLog,
  refusal: RefusalName | undefined,
  accesses: readonly Access[],
): void {
  const { host, roles, mayLackToken } = exchange;
  if (
    refusal !== undefined &&
    (accesses.includes(refusal) || mayRefuse(refusal, { type: "stream", requests }, exchange, log))
  )
    return;
  if (refusal === "notSupportedForLearner" ? roles.wasLearner : refusal === "invalidAuthToken" && mayLackToken) return;
  fail(host.name, "wrong-reply", `it refuses a stream's request with ${refusal}, which does not apply`);
}

function checkAllowed({ host }: Exchange, accesses: readonly Access[]): void {
  if (!accesses.includes("allowed"))
    fail(host.name, "wrong-reply", `it serves a stream's request that it must refuse with ${accesses.at(-1)}`);
}

const changeText = ({ kv, key, revision }: KvChange): string =>
  `${kv === undefined ? "delete" : "put"} ${key} at ${revision}`;

/** A stream with one watch. */
export class WatchStream implements Stream {
  readonly exchange: Exchange;
  readonly requests = 1;
  isWaiting = true;
  readonly #log: FollowedLog;
  readonly #keys: Pick<WatchStep, "key" | "rangeEnd">;
  #startRevision: number;
  #received = 0;
  #isActive = false;
  /** The indexes at which the member may have created the watch. */
  #createdAt: readonly number[] = [];

  constructor(
    exchange: Exchange,
    log: FollowedLog,
    watch: Pick<WatchStep, "key" | "rangeEnd"> & { startRevision: number },
  ) {
    const { startRevision, ...keys } = watch;
    this.exchange = exchange;
    this.#log = log;
    this.#keys = keys;
    this.#startRevision = startRevision;
  }

  /** True while the member still owes events, or the end of the watch. */
  get isBehind(): boolean {
    return this.#isActive && (this.#received < this.#changes().length || this.#lossIndex() !== undefined);
  }

  check(reply: StreamReply): void {
    const { name } = this.exchange.host;
    if (reply.type !== "watch" || reply.created !== this.isWaiting)
      fail(name, "wrong-reply", `a watch gets ${show(reply)} as its ${this.isWaiting ? "first" : "next"} reply`);
    if (reply.created) this.#checkCreation(reply);
    else if (!this.#isActive) fail(name, "wrong-reply", `a watch gets ${show(reply)} after its end`);
    const changes = this.#changes();
    for (const { type, keyValue } of reply.events) {
      const actual = `${type} ${textOfBytes(keyValue.key)} at ${keyValue.modRevision}`;
      let change = changes[this.#received++];
      while (
        change !== undefined &&
        changeText(change) !== actual &&
        mayBeCompactedAway(this.#log.lastState.kv, change)
      )
        change = changes[this.#received++];
      const expected = change && changeText(change);
      if (actual !== expected) fail(name, "wrong-event", `a watch gets ${show(actual)} instead of ${show(expected)}`);
      const lostAt = this.#lossIndex();
      if (lostAt !== undefined && keyValue.modRevision > this.#log.stateAt(lostAt).kv.revision)
        fail(name, "wrong-event", `a watch gets ${show(actual)}, although entry ${lostAt} has ended its right`);
    }
    if (!reply.canceled || reply.created) return;
    this.#isActive = false;
    if (reply.cancelReason.endsWith(refusals.permissionDenied.text)) {
      if (this.#mayHaveLostRight()) return;
      fail(name, "wrong-reply", "it cancels a watch whose user has the right to it");
    }
    if (reply.compactRevision === 0 || reply.compactRevision > this.#log.lastState.kv.compactRevision)
      fail(name, "wrong-reply", `it cancels a watch without a compaction: ${show(reply)}`);
  }

  checkEnd(refusal: RefusalName | undefined): void {
    checkRefusal(this, this.#log, refusal, []);
  }

  #checkCreation({ canceled, cancelReason, header }: WatchReply): void {
    const { exchange } = this;
    this.isWaiting = false;
    this.#isActive = !canceled;
    this.#createdAt = exchange.indexes();
    this.#startRevision ||= header.revision + 1;
    const accesses = exchange.indexes().map((index) => exchange.accessAt(index, { op: "range", ...this.#keys }));
    const named = [...accesses, "invalidAuthToken", "tooManyRequests"] as const;
    const refusal = named.find(
      (each) => each !== undefined && each !== "allowed" && cancelReason.endsWith(refusals[each].text),
    );
    if (canceled) checkRefusal(this, this.#log, refusal === "allowed" ? undefined : refusal, accesses);
    else checkAllowed(exchange, accesses);
  }

  /**
   * The index of the entry that has ended the right of the watch. A snapshot can skip a loss that is repaired later, so
   * for a member that has received one, only a loss that lasts up to its applied index counts.
   */
  #lossIndex(): number | undefined {
    const { member } = this.exchange.host;
    const indexes = this.#indexesFrom(this.#createdAt.at(-1) ?? 0);
    const lastRight = indexes.findLast((index) => this.#hasRightAt(index)) ?? -1;
    const mayHaveSkipped =
      member !== undefined && (member.counts.snapshotsReceived.size > 0 || member.counts.isInstalling);
    return indexes.find((index) => (!mayHaveSkipped || index > lastRight) && !this.#hasRightAt(index));
  }

  #mayHaveLostRight(): boolean {
    return this.#indexesFrom(this.#createdAt[0] ?? 0).some((index) => !this.#hasRightAt(index, { isCertain: true }));
  }

  #indexesFrom(first: number): number[] {
    const last = Math.min(this.#log.lastIndex, this.exchange.host.member?.appliedIndex ?? 0);
    return Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
  }

  /**
   * The age of a token does not matter, but its password does.
   *
   * @param isCertain false for a token that the member has not checked at the creation, because it may not know it
   */
  #hasRightAt(index: number, { isCertain = false } = {}): boolean {
    const state = this.#log.stateAt(index);
    if (!state.auth.enabled) return true;
    const { credential, login } = this.exchange.presented;
    const name = credential !== undefined && "user" in credential ? credential.user : login?.user;
    if (name === undefined || (login !== undefined && this.#endsPassword(login, index))) return false;
    const isUnchecked = login !== undefined && this.#createdAt.some((at) => !this.#log.stateAt(at).auth.enabled);
    if (isCertain && isUnchecked) return false;
    const caller = { type: "user", name, authRevision: state.auth.revision } as const;
    return refusalOfAccess(state, caller, { op: "range", ...this.#keys }) === undefined;
  }

  #endsPassword(login: Login, index: number): boolean {
    return this.#log.entries.some(({ index: at, command, outcome }) => {
      if (at <= login.index || at > index || command.op !== "auth" || outcome.refusal !== undefined) return false;
      return (command.change === "changePassword" || command.change === "deleteUser") && command.user === login.user;
    });
  }

  #changes() {
    const { changes } = this.#log.lastState.kv;
    return changes.filter(({ key, revision }) => revision >= this.#startRevision && isInside(key, this.#keys));
  }
}

/** A stream with several keep-alives, which are answered in order. */
export class KeepAliveStream implements Stream {
  readonly exchange: Exchange;
  readonly requests: number;
  readonly #log: FollowedLog;
  readonly #promises: LeasePromises;
  readonly #leases: string[];

  constructor(exchange: Exchange, log: FollowedLog, promises: LeasePromises, leases: readonly string[]) {
    this.exchange = exchange;
    this.#log = log;
    this.#promises = promises;
    this.#leases = [...leases];
    this.requests = leases.length;
  }

  get isWaiting(): boolean {
    return this.#leases.length > 0;
  }

  check(reply: StreamReply, nowMs: number): void {
    const { exchange } = this;
    const lease = this.#leases.shift();
    if (reply.type !== "leaseKeepAlive" || lease !== String(reply.leaseId))
      fail(exchange.host.name, "wrong-reply", `the keep-alive of lease ${lease} gets ${show(reply)}`);
    if (!exchange.hasMetSlices) checkAllowed(exchange, this.#accesses(lease));
    const current = exchange.indexes(true).filter((index) => index >= exchange.newestIndex);
    const grants = this.#log.grantsAt(current, lease);
    const { ttlSeconds } = reply;
    LeaseGrant.learn(grants, ttlSeconds);
    const isRight = grants.some((grant) =>
      ttlSeconds > 0
        ? grant?.ttlSeconds === ttlSeconds
        : grant === undefined || this.#promises.untilMs(grant) <= nowMs + 1,
    );
    if (!isRight) {
      const granted = grants.map((grant) => (grant === undefined ? "nothing" : `${grant.ttlSeconds} s`)).join(" or ");
      fail(exchange.host.name, "wrong-reply", `it renews lease ${lease} for ${ttlSeconds} s; granted: ${granted}`);
    }
    const [grant] = grants;
    if (ttlSeconds > 0 && grant !== undefined && grants.length === 1) this.#promises.promise(grant, exchange.sentMs);
  }

  checkEnd(refusal: RefusalName | undefined): void {
    const accesses = this.#leases.flatMap((lease) => this.#accesses(lease));
    checkRefusal(this, this.#log, refusal, this.exchange.hasMetSlices ? [...accesses, "permissionDenied"] : accesses);
  }

  #accesses(lease: string): Access[] {
    return this.exchange.indexes().map((index) => this.exchange.accessAt(index, { op: "leaseKeepAlive", lease }));
  }
}
