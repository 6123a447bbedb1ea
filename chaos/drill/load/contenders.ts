/*
 * Clients of the server's own Lock and Election services, and the check of what they observe. The server writes the keys
 * of these calls itself, so they are not part of the history. Leases outlast the run, so only a client ends its turn.
 */
import { setTimeout as delay } from "node:timers/promises";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { leaseIdOf, type Random, refusals, utf8Encode } from "../../../core/index.ts";
import {
  CampaignRequestSchema,
  CampaignResponseSchema,
  ResignRequestSchema,
} from "../../../core/wire/gen/v3electionpb/election_pb.ts";
import { LockRequestSchema, LockResponseSchema, UnlockRequestSchema } from "../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { type CheckResult, lackingResult, resultOf, type Violation } from "../../../scenarios/check/verdict.ts";
import type { PlannedContenders } from "../../../scenarios/plan/plan.ts";
import { withProbability } from "../../../scenarios/random-values.ts";
import type { EtcdClient } from "../../client/client.ts";

const name = utf8Encode("contended");

/** The path and request that wait for a turn, and those that end the turn, given the answer. */
const services = {
  lock: {
    acquire: (lease: bigint) =>
      ["/v3lockpb.Lock/Lock", toBinary(LockRequestSchema, create(LockRequestSchema, { name, lease }))] as const,
    release: (answer: Uint8Array) => {
      const request = create(UnlockRequestSchema, { key: fromBinary(LockResponseSchema, answer).key });
      return ["/v3lockpb.Lock/Unlock", toBinary(UnlockRequestSchema, request)] as const;
    },
  },
  election: {
    acquire: (lease: bigint) => {
      const request = create(CampaignRequestSchema, { name, lease });
      return ["/v3electionpb.Election/Campaign", toBinary(CampaignRequestSchema, request)] as const;
    },
    release: (answer: Uint8Array) => {
      const { leader } = fromBinary(CampaignResponseSchema, answer);
      const request = create(ResignRequestSchema, leader === undefined ? {} : { leader });
      return ["/v3electionpb.Election/Resign", toBinary(ResignRequestSchema, request)] as const;
    },
  },
};

export interface ContenderWorld {
  readonly clients: readonly EtcdClient[];
  readonly random: Random;
  readonly nowMs: () => number;
  /** Aborted: no new turn starts. */
  readonly signal: AbortSignal;
}

const ttlSeconds = 86_400;
const settings = { timeoutMs: 1_000 };
const pauseMs = 50;
/** Larger than the ids of all workloads. */
const firstLease = 9_900_000_000n;

export class Contenders {
  readonly #planned: PlannedContenders;
  readonly #world: ContenderWorld;
  readonly #violations: Violation[] = [];
  /** The lease of the client that was granted its turn and has not begun to end it. */
  #holder: bigint | undefined;
  #nextLease = firstLease;
  #turns = 0;

  constructor(planned: PlannedContenders, world: ContenderWorld) {
    this.#planned = planned;
    this.#world = world;
  }

  /** Resolves soon after the signal aborts. */
  async run(): Promise<CheckResult> {
    const { service, clients } = this.#planned;
    await Promise.all(Array.from({ length: clients }, (_none, number) => this.#contend(number)));
    const check = `${service}-service`;
    if (this.#turns + this.#violations.length > 0) {
      return resultOf(check, this.#violations, this.#turns, `${this.#turns} turns, and never two at once`);
    }
    return lackingResult(check, "no client was granted a turn");
  }

  async #contend(number: number): Promise<void> {
    const { signal } = this.#world;
    const random = this.#world.random.fork(`contender/${number}`);
    while (!signal.aborted) {
      const lease = this.#nextLease++;
      const client = this.#anyClient(random);
      const granted = await client.call({ type: "leaseGrant", leaseId: leaseIdOf(lease), ttlSeconds }, settings).result;
      if (granted.type !== "reply") await delay(pauseMs);
      else {
        await this.#takeTurn(client, lease, random);
        // A key that a failed call has left behind would block all later turns.
        while (!(await this.#revoke(lease, random)) && !signal.aborted) await delay(pauseMs);
      }
    }
  }

  async #takeTurn(client: EtcdClient, lease: bigint, random: Random): Promise<void> {
    const service = services[this.#planned.service];
    const [path, request] = service.acquire(lease);
    const waiting = client.callBytes(path, request, settings).result;
    // etcd's Campaign does not look at the lease again after its wait, and does not promise to.
    if (this.#planned.service === "lock" && withProbability(random, 20)) return this.#giveUp(waiting, lease, random);
    const result = await waiting;
    if (result.type !== "bytes") return;
    this.#turns += 1;
    if (this.#holder !== undefined) this.#report("two-holders", `lease ${lease}, while lease ${this.#holder} had it`);
    this.#holder = lease;
    await delay(random.below(pauseMs));
    if (this.#holder === lease) this.#holder = undefined;
    const release = client.decoded(path, () => service.release(result.bytes));
    // After a malformed answer, the revocation of the lease ends the turn.
    if (!("type" in release)) await client.callBytes(release[0], release[1], settings).result;
  }

  /** Revokes the lease of a waiting call. If another client holds the lock all that time, the call must fail. */
  async #giveUp(waiting: Promise<{ readonly type: string }>, lease: bigint, random: Random): Promise<void> {
    await delay(random.below(pauseMs));
    const holder = this.#holder;
    const isRevokedInQueue = (await this.#revoke(lease, random)) && holder !== undefined && this.#holder === holder;
    if ((await waiting).type === "bytes" && isRevokedInQueue) {
      this.#report("granted-without-lease", `lease ${lease}, which was revoked while lease ${holder} had it`);
    }
  }

  /** Returns true if the lease is certainly gone. */
  async #revoke(lease: bigint, random: Random): Promise<boolean> {
    const result = await this.#anyClient(random).call({ type: "leaseRevoke", leaseId: leaseIdOf(lease) }, settings)
      .result;
    return result.type === "reply" || (result.type === "status" && result.text === refusals.leaseNotFound.text);
  }

  #anyClient(random: Random): EtcdClient {
    const { clients } = this.#world;
    return clients[random.below(clients.length)] as EtcdClient;
  }

  #report(rule: string, whom: string): void {
    const text = `at ${Math.round(this.#world.nowMs())} ms the ${this.#planned.service} service granted the turn to ${whom}`;
    this.#violations.push({ rule, text, calls: [], watches: [] });
  }
}
