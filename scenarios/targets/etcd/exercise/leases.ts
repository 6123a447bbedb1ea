/*
 * Leases whose keys move between them, which share one keep-alive stream, and which are revoked or expire.
 */
import { KV, Lease } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { oneOf } from "../../../random-values.ts";
import { readUntil, type Work } from "../../../run/work.ts";
import { lastingTtl } from "./records.ts";
import type { MemberApi } from "./story/member-api.ts";
import { asTexts, bytesOf, type Exercise, expectEqual, prefixRange, type Story, textOf } from "./story/story.ts";

/** The id of a lease, and the time that the server has granted. */
type Granted = readonly [ID: bigint, TTL: bigint];

/** A server may grant more time than it is asked for. */
function* grant(story: Story, asked: bigint): Work<Granted> {
  const { ID, TTL } = yield* story.write(Lease.method.leaseGrant, { TTL: asked });
  expectEqual(
    "lease-differs",
    `whether the granted ${TTL} s are at least the requested ${asked} s`,
    TTL >= asked,
    true,
  );
  return [ID, TTL];
}

export function* grantLasting(story: Story): Work<bigint> {
  return (yield* grant(story, lastingTtl))[0];
}

export const leases: Exercise = function* (story) {
  const prefix = `x/${story.name}/`;
  const grants = [yield* grant(story, lastingTtl), yield* grant(story, lastingTtl + 1n)] as const;
  const ids = [grants[0][0], grants[1][0]] as const;
  const leaseOfKey = new Map<string, bigint>();
  for (let steps = story.upTo(24, 4); steps > 0; steps--) {
    const name = prefix + story.random.below(5);
    const key = bytesOf(name);
    const lease = oneOf(story.random, [0n, ...ids, ...ids]);
    const exists = leaseOfKey.has(name);
    if (exists && story.chance(20)) yield* story.write(KV.method.put, { key, value: key, ignoreLease: true });
    else if (exists && story.chance(25)) {
      yield* story.write(KV.method.deleteRange, { key });
      leaseOfKey.delete(name);
    } else {
      yield* story.write(KV.method.put, { key, lease, ignoreValue: exists && story.chance(30) });
      leaseOfKey.set(name, lease);
    }
  }
  const verify = function* (member: MemberApi): Work {
    const { kvs } = yield* member.call(KV.method.range, prefixRange(prefix));
    const found = kvs.map(({ key, lease }) => [textOf(key), lease]);
    expectEqual(
      "leased-keys-differ",
      `the keys below ${prefix} and their leases at ${member.name}`,
      found,
      [...leaseOfKey].toSorted(asTexts),
    );
  };
  yield* story.read(verify);
  // Under faults, a deposed leader of etcd may answer from its own state.
  if (story.stage.isCalm) yield* story.eventually(() => askLeader(story, grants, leaseOfKey));
  yield* story.write(Lease.method.leaseRevoke, { ID: ids[0] });
  for (const [key, lease] of leaseOfKey) if (lease === ids[0]) leaseOfKey.delete(key);
  yield* story.keep(verify);
  if (story.stage.isCalm && story.chance(story.stage.isSmall ? 50 : 30)) yield* expiry(story, `x/${story.name}-short`);
};

function* askLeader(story: Story, grants: readonly [Granted, Granted], leaseOfKey: ReadonlyMap<string, bigint>): Work {
  const member = story.anyMember();
  for (const [ID] of grants) {
    const { keys } = yield* member.call(Lease.method.leaseTimeToLive, { ID, keys: true });
    const attached = [...leaseOfKey].flatMap(([key, lease]) => (lease === ID ? key : []));
    expectEqual(
      "leased-keys-differ",
      `the keys of lease ${ID} at ${member.name}`,
      keys.map(textOf).toSorted(asTexts),
      attached.toSorted(asTexts),
    );
  }
  const ttls = [grants[0], [12_345n, 0n], grants[1]] as const;
  const asked = Array.from({ length: story.upTo(64, 3) }, () => oneOf(story.random, ttls));
  const answers: (readonly bigint[])[] = [];
  // The gateway of etcd ends the stream with the body of the request.
  const requests = asked.map(([ID]) => ({ ID }));
  const responses = member.stream(Lease.method.leaseKeepAlive, requests, { isGrpc: !story.stage.isOwn });
  yield* readUntil(responses, ({ ID, TTL }) => answers.push([ID, TTL]) === asked.length);
  expectEqual(
    "keep-alives-differ",
    `the answers on one keep-alive stream at ${member.name}`,
    answers.toSorted(asTexts),
    asked.toSorted(asTexts),
  );
}

/** The members that the faults have left must still let a lease expire. */
function* expiry(story: Story, name: string): Work {
  const [ID, TTL] = yield* grant(story, 1n);
  const key = bytesOf(name);
  yield* story.write(KV.method.put, { key, lease: ID });
  yield* story.eventually(
    function* () {
      const { count } = yield* story.anyMember().call(KV.method.range, { key });
      expectEqual("lease-outlasts", `the number of keys of a lease of ${TTL} s`, count, 0n);
    },
    1_000 * Number(TTL) + 4_000,
  );
}
