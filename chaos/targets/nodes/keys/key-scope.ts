/*
 * Makes one prefix of a store look like an empty store at revision 1. It translates keys, revisions and lease ids in both
 * directions, so no request of a plan can reach another client's keys or leases.
 */
import {
  type Answer,
  type Compare,
  type Header,
  type KeyRange,
  type KeyValue,
  type LeaseId,
  leaseIdOf,
  noLease,
  type Request,
  type Revision,
  revisionOf,
  type TxnOperation,
  type TxnResponse,
  unreachable,
  type WatchReply,
} from "../../../../core/index.ts";
import { afterPrefix } from "../../../ctl/etcdctl/operands.ts";

type KvRequest = Exclude<TxnOperation, { type: "empty" }>;
type KvAnswer = TxnResponse["answer"];

export const keysOfDrills = "/faultline-drill/";

/** The prefix is itself a key that no request of a plan can name, so the drill uses it for its own tests. */
export const prefixOf = (id: bigint): string => `${keysOfDrills}${id.toString(16)}/`;

export class KeyScope {
  readonly prefix: string;
  /** All keys of the scope, as the store names them. */
  readonly keys: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  /** The ids, in the store, of all leases that the plan may have created. */
  readonly leases = new Set<LeaseId>();
  readonly startRevision: number;
  /** The newest revision, in the store, of any answer to the drill. */
  newestRevision = 0;
  readonly #id: bigint;

  /** @param id a random number below 2^62 @param startRevision the current revision of the store */
  constructor(id: bigint, startRevision: number) {
    this.#id = id;
    this.startRevision = startRevision;
    this.prefix = prefixOf(id);
    const key = Buffer.from(this.prefix);
    this.keys = { key, rangeEnd: afterPrefix(key) };
  }

  /** @returns undefined for a request that would affect the whole cluster */
  request(request: Request): Request | undefined {
    switch (request.type) {
      case "range":
      case "put":
      case "deleteRange":
      case "txn":
        return this.#kvRequest(request);
      case "leaseGrant":
      case "leaseRevoke":
      case "leaseTimeToLive": {
        const leaseId = this.storeLease(request.leaseId);
        if (request.type === "leaseGrant") this.leases.add(leaseId);
        return { ...request, leaseId };
      }
      case "hashKv":
        return { ...request, revision: this.storeRevision(request.revision) };
      default: {
        // The other requests name no key, so only those that read may pass.
        const onlyReads =
          request.type === "alarm"
            ? request.action === "get"
            : ["status", "memberList", "leaseLeases"].includes(request.type);
        return onlyReads ? request : undefined;
      }
    }
  }

  answer(answer: Answer): Answer {
    switch (answer.type) {
      case "range":
      case "put":
      case "deleteRange":
      case "txn":
        return this.#kvAnswer(answer);
      case "leaseGrant":
        return { ...answer, leaseId: this.#ownLease(answer.leaseId) };
      case "leaseTimeToLive":
        return { ...answer, leaseId: this.#ownLease(answer.leaseId), keys: answer.keys.map(this.#ownKey) };
      case "hashKv":
        return {
          ...answer,
          hashRevision: this.#ownRevision(answer.hashRevision),
          compactRevision: this.#ownRevision(answer.compactRevision) || -1,
        };
      default:
        // The other answers have no keys or revisions.
        return answer;
    }
  }

  watchReply(reply: WatchReply): WatchReply {
    const events = reply.events.map(({ type, keyValue, prevKv }) => ({
      type,
      keyValue: this.keyValue(keyValue),
      prevKv: prevKv && this.keyValue(prevKv),
    }));
    return {
      ...reply,
      events,
      header: this.header(reply.header),
      compactRevision: this.#ownRevision(reply.compactRevision),
    };
  }

  header(header: Header): Header {
    this.newestRevision = Math.max(this.newestRevision, header.revision);
    return { ...header, revision: this.#ownRevision(header.revision) };
  }

  range({ key, rangeEnd }: KeyRange): KeyRange {
    if (rangeEnd === undefined || rangeEnd.length === 0) return { key: this.#storeKey(key), rangeEnd };
    const hasNoEnd = rangeEnd.length === 1 && rangeEnd[0] === 0;
    const first = key.length === 0 ? Uint8Array.of(0) : key;
    return { key: this.#storeKey(first), rangeEnd: hasNoEnd ? this.keys.rangeEnd : this.#storeKey(rangeEnd) };
  }

  /** An offset keeps the order of ids, which a transaction can compare. */
  storeLease(id: LeaseId): LeaseId {
    return id === noLease ? id : leaseIdOf(BigInt.asIntN(64, id + this.#id));
  }

  #ownLease(id: LeaseId): LeaseId {
    return id === noLease ? id : leaseIdOf(BigInt.asIntN(64, id - this.#id));
  }

  /** 0 and below mean "none" or "current", and stay as they are. */
  storeRevision(revision: number): number {
    return revision > 0 ? revision + this.startRevision - 1 : revision;
  }

  /** Each revision from before the run becomes 0. A negative one could be taken for "not reported". */
  #ownRevision(revision: number): Revision {
    return revisionOf(revision > 0 ? Math.max(0, revision - this.startRevision + 1) : revision);
  }

  readonly #storeKey = (key: Uint8Array): Uint8Array => Buffer.concat([this.keys.key, key]);
  readonly #ownKey = (key: Uint8Array): Uint8Array => key.subarray(this.keys.key.length);

  #kvRequest(request: KvRequest): KvRequest {
    switch (request.type) {
      case "range":
        return {
          ...request,
          ...this.range(request),
          revision: this.storeRevision(request.revision),
          minModRevision: this.storeRevision(request.minModRevision),
          maxModRevision: this.storeRevision(request.maxModRevision),
          minCreateRevision: this.storeRevision(request.minCreateRevision),
          maxCreateRevision: this.storeRevision(request.maxCreateRevision),
        };
      case "put":
        return { ...request, key: this.#storeKey(request.key), lease: this.storeLease(request.lease) };
      case "deleteRange":
        return { ...request, ...this.range(request) };
      case "txn": {
        const inner = (it: TxnOperation): TxnOperation => (it.type === "empty" ? it : this.#kvRequest(it));
        const compares = request.compares.map((it) => ({ ...it, ...this.range(it), operand: this.#operand(it) }));
        return { ...request, compares, success: request.success.map(inner), failure: request.failure.map(inner) };
      }
      default:
        return unreachable(request);
    }
  }

  #operand({ operand }: Compare): Compare["operand"] {
    if (operand.target === "lease") return { ...operand, lease: this.storeLease(operand.lease) };
    if (operand.target !== "create" && operand.target !== "mod") return operand;
    return { ...operand, number: this.storeRevision(operand.number) };
  }

  #kvAnswer(answer: KvAnswer): KvAnswer {
    switch (answer.type) {
      case "range":
        return { ...answer, keyValues: answer.keyValues.map(this.keyValue, this) };
      case "put":
        return { ...answer, prevKv: answer.prevKv && this.keyValue(answer.prevKv) };
      case "deleteRange":
        return { ...answer, prevKvs: answer.prevKvs.map(this.keyValue, this) };
      case "txn": {
        const responses = answer.responses.map((it) => ({
          revision: this.#ownRevision(it.revision),
          answer: this.#kvAnswer(it.answer),
        }));
        return { ...answer, responses };
      }
      default:
        return unreachable(answer);
    }
  }

  protected keyValue({ key, value, version, createRevision, modRevision, lease }: KeyValue): KeyValue {
    return {
      key: this.#ownKey(key),
      value,
      version,
      createRevision: this.#ownRevision(createRevision),
      modRevision: this.#ownRevision(modRevision),
      lease: this.#ownLease(lease),
    };
  }
}
