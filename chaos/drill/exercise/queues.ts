/*
 * The Lock and Election services. Waiting clients must get their turns in order, and only after the holder has left. A
 * cancelled call must leave no key behind, because that key would block all later clients. A waiter whose lease has ended
 * must not get a lock.
 */
import { KV, Lease } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election, type LeaderKey } from "../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { grantLasting } from "./leases.ts";
import type { CallOptions } from "./member-api.ts";
import { Unsettled } from "./outcomes.ts";
import {
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  prefixRange,
  type Story,
  textOf,
  unless,
} from "./story.ts";

/** Waits for the turn of a lease, and returns the function that ends it. */
type Acquire = (lease: bigint, options: CallOptions) => Promise<() => Promise<unknown>>;

const waitingMs = 15_000;

export const queues: Exercise = async (story) => {
  const lock = bytesOf(`x/${story.name}/lock`);
  const takeLock: Acquire = async (lease, options) => {
    const { key } = await story.anyMember().call(Lock.method.lock, { name: lock, lease }, options);
    return () => story.write(Lock.method.unlock, { key });
  };
  const name = bytesOf(`x/${story.name}/election`);
  const campaign: Acquire = async (lease, options) => {
    const { leader } = await story.anyMember().call(Election.method.campaign, { name, lease, value: name }, options);
    return () => story.write(Election.method.resign, leader === undefined ? {} : { leader });
  };
  // etcd 3.4 grants the lock after the end of the lease, and the first violation ends all exercises of a run.
  await takeTurns(story, lock, takeLock, story.chance(story.stage.isOwn ? 50 : 90) ? "cancels" : "loses its lease");
  // etcd's Campaign does not look at the lease again after its wait, and does not promise to.
  await takeTurns(story, name, campaign, "cancels");
  if (story.stage.isCalm) await contend(story, story.chance(50) ? takeLock : campaign);
  await proclaim(story, bytesOf(`x/${story.name}/observed`));
};

/** A holder, a client that leaves the queue, and one that waits behind it. */
async function takeTurns(
  story: Story,
  name: Uint8Array,
  acquire: Acquire,
  how: "cancels" | "loses its lease",
): Promise<void> {
  const [holder, quitter, waiter] = [await grantLasting(story), await grantLasting(story), await grantLasting(story)];
  const expectQueue = (rule: string, leases: readonly bigint[]): Promise<void> =>
    story.eventually(async () => {
      const { kvs } = await story.anyMember().call(KV.method.range, prefixRange(`${textOf(name)}/`));
      expectEqual(
        rule,
        `the leases in the queue ${textOf(name)}`,
        kvs.map(({ lease }) => lease).sort(),
        leases.toSorted(),
      );
    });
  const [quitting, ending] = [new AbortController(), new AbortController()];
  const granted: bigint[] = [];
  /** Resolves to undefined if the call fails. */
  const wait = (lease: bigint, { signal }: AbortController) =>
    unless(
      /./,
      acquire(lease, { signal, timeoutMs: waitingMs }).then((release) => granted.push(lease) && release),
    );
  const release = await acquire(holder, {});
  const waiting = [wait(quitter, quitting)];
  try {
    await expectQueue("queue-differs", [holder, quitter]);
    waiting.push(wait(waiter, ending));
    await expectQueue("queue-differs", [holder, quitter, waiter]);
    if (how === "cancels") quitting.abort();
    else await story.write(Lease.method.leaseRevoke, { ID: quitter });
    await expectQueue(how === "cancels" ? "cancelled-call-stays" : "key-outlasts-lease", [holder, waiter]);
    // The waiter must now wait for the holder, instead of for the key that is gone.
    await story.pause(story.upTo(100, 10));
    expectEqual(
      "two-holders",
      `the leases that got a turn in ${textOf(name)} while lease ${holder} had it`,
      granted,
      [],
    );
    await (story.chance(50) ? release() : story.write(Lease.method.leaseRevoke, { ID: holder }));
    // The call of the quitter must end before its result can be checked.
    await waiting[0];
    expectEqual(
      "granted-without-lease",
      `whether lease ${quitter} got a turn in ${textOf(name)} after it had left`,
      granted.includes(quitter),
      false,
    );
    await story.eventually(async () =>
      expectEqual("turn-not-granted", `the leases that got the next turn in ${textOf(name)}`, granted, [waiter]),
    );
  } finally {
    quitting.abort();
    ending.abort();
    await Promise.all(waiting);
  }
  for (const ID of how === "cancels" ? [quitter, waiter] : [waiter])
    await story.write(Lease.method.leaseRevoke, { ID });
}

/** Clients give up each turn at once, so that a release often meets a client that is just beginning to wait. */
async function contend(story: Story, acquire: Acquire): Promise<void> {
  const leases = await Promise.all(Array.from({ length: story.upTo(4, 2) }, () => grantLasting(story)));
  const turns = story.upTo(48, 12);
  const clients = leases.map(async (lease) => {
    for (let turn = 0; turn < turns; turn++) {
      const release = await acquire(lease, { signal: story.stage.signal });
      await release();
      await story.pause(story.random.below(8));
    }
  });
  // No client may go on after the story.
  await Promise.allSettled(clients);
  await Promise.all(clients);
}

/** An observer must see the values of two leaders in order, and only the current leader may change its value. */
async function proclaim(story: Story, name: Uint8Array): Promise<void> {
  const lease = await grantLasting(story);
  const campaign = async (value: string): Promise<{ leader?: LeaderKey }> => {
    const { leader } = await story.write(Election.method.campaign, { name, lease, value: bytesOf(value) });
    return leader === undefined ? {} : { leader };
  };
  const expectLeader = (value: string | undefined): Promise<void> =>
    story.read(async (member) => {
      const found = await unless(/election: no leader/, member.call(Election.method.leader, { name }));
      expectEqual(
        "leader-differs",
        `the value of the leader of ${textOf(name)} at ${member.name}`,
        found?.kv && textOf(found.kv.value),
        value,
      );
    });
  const first = await campaign("1");
  const observer = story.anyMember();
  await catchUp(observer);
  const observed = observer.stream(Election.method.observe, [{ name }], {
    timeoutMs: waitingMs,
    signal: story.stage.signal,
  });
  const expectObserved = async (value: string): Promise<void> => {
    const next = await observed.next();
    if (next.done === true) throw new Unsettled("observer-ends", `the observer of ${textOf(name)} ended`);
    expectEqual(
      "leader-differs",
      `the next value that ${observer.name} reports for ${textOf(name)}`,
      next.value.kv && textOf(next.value.kv.value),
      value,
    );
  };
  try {
    await expectObserved("1");
    await story.write(Election.method.proclaim, { ...first, value: bytesOf("2") });
    await expectObserved("2");
    await story.write(Election.method.resign, first);
    // The same lease has the same key again, with another creation revision.
    await campaign("3");
    await expectObserved("3");
  } finally {
    await observed.return(undefined);
  }
  const late = story.write(Election.method.proclaim, { ...first, value: bytesOf("late") });
  await expectRefusal("former-leader-acts", "a Proclaim of a leader that has resigned", late, /election: not leader/);
  await story.write(Election.method.resign, first);
  await expectLeader("3");
  await campaign("4");
  await expectLeader("4");
  await story.write(Lease.method.leaseRevoke, { ID: lease });
  await expectLeader(undefined);
}
