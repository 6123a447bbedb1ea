/*
 * The Election service: a queue whose oldest key contains the leader's value. Source: etcd v3 API, Election.
 */
import { create } from "@bufbuild/protobuf";
import { equalBytes, type Header, type KeyValue, leaseIdOf } from "../../../core/index.ts";
import {
  CampaignRequestSchema,
  CampaignResponseSchema,
  type LeaderKey,
  LeaderKeySchema,
  LeaderRequestSchema,
  type LeaderResponse,
  LeaderResponseSchema,
  ProclaimRequestSchema,
  ProclaimResponseSchema,
  ResignRequestSchema,
  ResignResponseSchema,
} from "../../../core/wire/gen/v3electionpb/election_pb.ts";
import { headerToWire, keyValueToWire } from "../../../core/wire/key-value.ts";
import { plainRange } from "../../client/plain-range.ts";
import { type CallTarget, type LocalService, unknownStatus } from "../calls/call-router.ts";
import { CallFailure, type OwnClient } from "./client.ts";
import { streamService, unaryService } from "./local-service.ts";
import { deletionOf, endOfPrefix, firstOf, join, prefixOf, putOf, waitForTurn, whileCreatedAt } from "./queue.ts";

/** Calls of the service by path. */
export const electionService = (target: CallTarget): [string, LocalService][] => [
  [
    "/v3electionpb.Election/Campaign",
    unaryService(target, CampaignRequestSchema, CampaignResponseSchema, async (client, { name, lease, value }) => {
      const won = await campaign(client, { name, lease: leaseIdOf(lease), value });
      const leader = create(LeaderKeySchema, { name, key: won.key, rev: BigInt(won.revision), lease: won.lease });
      return create(CampaignResponseSchema, { header: headerToWire(won.header), leader });
    }),
  ],
  [
    "/v3electionpb.Election/Proclaim",
    unaryService(target, ProclaimRequestSchema, ProclaimResponseSchema, async (client, { leader, value }) => {
      const { key, rev, lease } = given(leader);
      const put = putOf(key, value, leaseIdOf(lease));
      const { header, answer } = await client.call<"txn">(whileCreatedAt(key, Number(rev), put));
      if (!answer.succeeded) throw notLeader();
      return create(ProclaimResponseSchema, { header: headerToWire(header) });
    }),
  ],
  [
    "/v3electionpb.Election/Resign",
    unaryService(target, ResignRequestSchema, ResignResponseSchema, async (client, { leader }) => {
      const { key, rev } = given(leader);
      const { header } = await client.call<"txn">(whileCreatedAt(key, Number(rev), deletionOf(key)));
      return create(ResignResponseSchema, { header: headerToWire(header) });
    }),
  ],
  [
    "/v3electionpb.Election/Leader",
    unaryService(target, LeaderRequestSchema, LeaderResponseSchema, async (client, { name }) => {
      const { header, keyValue } = await leaderOf(client, name);
      if (keyValue === undefined) throw new CallFailure(unknownStatus("election: no leader"));
      return leaderResponse(header, keyValue);
    }),
  ],
  [
    "/v3electionpb.Election/Observe",
    streamService(target, LeaderRequestSchema, LeaderResponseSchema, (client, { name }, send) =>
      observe(client, name, send),
    ),
  ],
];

interface Won {
  readonly header: Header;
  readonly key: Uint8Array;
  readonly revision: number;
  readonly lease: bigint;
}

async function campaign(client: OwnClient, request: Parameters<typeof join>[1]): Promise<Won> {
  const { key, lease, createRevision: revision, found, header } = await join(client, request);
  try {
    if (found !== undefined && !equalBytes(found.value, request.value)) {
      const put = putOf(key, request.value, lease);
      const { answer } = await client.call<"txn">(whileCreatedAt(key, revision, put));
      if (!answer.succeeded) throw notLeader();
    }
    await waitForTurn(client, request.name, revision);
    // If the lease ended during the wait, the next candidate leads. etcd tells both that they have won.
    const { answer } = await client.call<"range">({ ...plainRange, key });
    if (answer.keyValues[0]?.createRevision !== revision) throw notLeader();
  } catch (error) {
    // Remove the key so that it does not block later candidates. The original error is returned even if this fails.
    await client.forCleanUp.call<"txn">(whileCreatedAt(key, revision, deletionOf(key))).catch(() => {});
    throw error;
  }
  return { header, key, revision, lease };
}

/** Sends each value of each leader until the client disconnects. */
async function observe(
  client: OwnClient,
  name: Uint8Array,
  send: (reply: LeaderResponse) => Promise<void>,
): Promise<void> {
  const prefix = prefixOf(name);
  for (;;) {
    const { header, keyValue } = await leaderOf(client, name);
    const startRevision = header.revision + 1;
    if (keyValue === undefined) {
      const range = { key: prefix, rangeEnd: endOfPrefix(prefix), startRevision };
      await client.watch(range, (reply) => reply.events.some((event) => event.type === "put"));
      continue;
    }
    await send(leaderResponse(header, keyValue));
    await client.watch({ key: keyValue.key, rangeEnd: undefined, startRevision }, (reply) => {
      const sent: Promise<void>[] = [];
      for (const event of reply.events) {
        if (event.type === "delete") return true;
        sent.push(send(leaderResponse({ ...reply.header, revision: event.keyValue.modRevision }, event.keyValue)));
      }
      return Promise.all(sent).then(() => false);
    });
  }
}

async function leaderOf(
  client: OwnClient,
  name: Uint8Array,
): Promise<{ readonly header: Header; readonly keyValue: KeyValue | undefined }> {
  const { header, answer } = await client.call<"range">({ ...firstOf(prefixOf(name)), sortOrder: "ascend" });
  return { header, keyValue: answer.keyValues[0] };
}

const leaderResponse = (header: Header, keyValue: KeyValue): LeaderResponse =>
  create(LeaderResponseSchema, { header: headerToWire(header), kv: keyValueToWire(keyValue) });

const notLeader = (): CallFailure => new CallFailure(unknownStatus("election: not leader"));

function given(leader: LeaderKey | undefined): LeaderKey {
  if (leader === undefined) throw new CallFailure(unknownStatus('"leader" field must be provided'));
  return leader;
}
