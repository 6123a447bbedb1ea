/*
 * The Lock and Election services. Waiting clients must get their turns in order, and only after the holder has left. A
 * cancelled call must leave no key behind, because that key would block all later clients. A waiter whose lease has ended
 * must not get a lock.
 */
import { KV, Lease } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election, type LeaderKey } from "../../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { all, atOnce, Signal, Task, type Work } from "../../../run/work.ts";
import { grantLasting } from "./leases.ts";
import type { CallOptions } from "./story/member-api.ts";
import { Unsettled } from "./story/outcomes.ts";
import {
  asTexts,
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  prefixRange,
  type Story,
  textOf,
  unless,
} from "./story/story.ts";

/** Waits for the turn of a lease, and returns the function that ends it. */
type Acquire = (lease: bigint, options: CallOptions) => Work<() => Work<unknown>>;

const waitingMs = 15_000;

export const queues: Exercise = function* (story) {
  const lock = bytesOf(`x/${story.name}/lock`);
  const takeLock: Acquire = function* (lease, options) {
    const { key } = yield* story.anyMember().call(Lock.method.lock, { name: lock, lease }, options);
    return () => story.write(Lock.method.unlock, { key });
  };
  const name = bytesOf(`x/${story.name}/election`);
  const campaign: Acquire = function* (lease, options) {
    const { leader } = yield* story.anyMember().call(Election.method.campaign, { name, lease, value: name }, options);
    return () => story.write(Election.method.resign, leader === undefined ? {} : { leader });
  };
  // etcd 3.4 grants the lock after the end of the lease, and the first violation ends all exercises of a run.
  yield* takeTurns(story, lock, takeLock, story.chance(story.stage.isOwn ? 50 : 90) ? "cancels" : "loses its lease");
  // etcd's Campaign does not look at the lease again after its wait, and does not promise to.
  yield* takeTurns(story, name, campaign, "cancels");
  if (story.stage.isThorough) for (const acquire of [takeLock, campaign]) yield* contend(story, acquire);
  else if (story.stage.isCalm) yield* contend(story, story.chance(50) ? takeLock : campaign);
  yield* proclaim(story, bytesOf(`x/${story.name}/observed`));
};

/** A holder, a client that leaves the queue, and one that waits behind it. */
function* takeTurns(story: Story, name: Uint8Array, acquire: Acquire, how: "cancels" | "loses its lease"): Work {
  const [holder, quitter, waiter] = [
    yield* grantLasting(story),
    yield* grantLasting(story),
    yield* grantLasting(story),
  ];
  const expectQueue = (rule: string, leases: readonly bigint[]): Work =>
    story.eventually(function* () {
      const { kvs } = yield* story.anyMember().call(KV.method.range, prefixRange(`${textOf(name)}/`));
      expectEqual(
        rule,
        `the leases in the queue ${textOf(name)}`,
        kvs.map(({ lease }) => lease).toSorted(asTexts),
        leases.toSorted(asTexts),
      );
    });
  const [quitting, ending] = [new Signal(), new Signal()];
  const granted: bigint[] = [];
  /** Its call may fail. */
  const wait = (lease: bigint, signal: Signal): Task => {
    const takeTurn = function* (): Work {
      yield* acquire(lease, { signal, timeoutMs: waitingMs });
      granted.push(lease);
    };
    return new Task(unless(/./, takeTurn()));
  };
  const release = yield* acquire(holder, {});
  const waiting = [wait(quitter, quitting)];
  try {
    yield* expectQueue("queue-differs", [holder, quitter]);
    waiting.push(wait(waiter, ending));
    yield* expectQueue("queue-differs", [holder, quitter, waiter]);
    if (how === "cancels") quitting.abort();
    else yield* story.write(Lease.method.leaseRevoke, { ID: quitter });
    yield* expectQueue(how === "cancels" ? "cancelled-call-stays" : "key-outlasts-lease", [holder, waiter]);
    // The waiter must now wait for the holder, instead of for the key that is gone.
    yield* story.pause(story.upTo(100, 10));
    expectEqual(
      "two-holders",
      `the leases that got a turn in ${textOf(name)} while lease ${holder} had it`,
      granted,
      [],
    );
    yield* story.chance(50) ? release() : story.write(Lease.method.leaseRevoke, { ID: holder });
    // The call of the quitter must end before its result can be checked.
    yield* Task.join(waiting.slice(0, 1));
    expectEqual(
      "granted-without-lease",
      `whether lease ${quitter} got a turn in ${textOf(name)} after it had left`,
      granted.includes(quitter),
      false,
    );
    yield* story.eventually(() =>
      atOnce(() =>
        expectEqual("turn-not-granted", `the leases that got the next turn in ${textOf(name)}`, granted, [waiter]),
      ),
    );
  } finally {
    quitting.abort();
    ending.abort();
    yield* Task.join(waiting);
  }
  for (const ID of how === "cancels" ? [quitter, waiter] : [waiter])
    yield* story.write(Lease.method.leaseRevoke, { ID });
}

/** Clients give up each turn soon, so that a release often meets a client that is just beginning to wait. */
function* contend(story: Story, acquire: Acquire): Work {
  const leases = yield* all(Array.from({ length: story.upTo(4, 2) }, () => grantLasting(story)));
  const turns = story.stage.isSmall ? story.upTo(6, 2) : story.upTo(48, 12);
  let holder: bigint | undefined;
  const clients = leases.map(function* (lease) {
    for (let turn = 0; turn < turns; turn++) {
      const release = yield* acquire(lease, { signal: story.stage.signal });
      expectEqual("two-holders", `the lease that had the turn when lease ${lease} got it`, holder, undefined);
      holder = lease;
      if (story.stage.isThorough) yield* story.pause(story.random.below(20));
      holder = undefined;
      yield* release();
      yield* story.pause(story.random.below(8));
    }
  });
  // No client may go on after the story.
  yield* Task.join(clients.map((client) => new Task(client)));
}

/** An observer must see the values of two leaders in order, and only the current leader may change its value. */
function* proclaim(story: Story, name: Uint8Array): Work {
  const lease = yield* grantLasting(story);
  const campaign = function* (value: string): Work<{ leader?: LeaderKey }> {
    const { leader } = yield* story.write(Election.method.campaign, { name, lease, value: bytesOf(value) });
    return leader === undefined ? {} : { leader };
  };
  const expectLeader = (value: string | undefined): Work =>
    story.read(function* (member) {
      const found = yield* unless(/election: no leader/, member.call(Election.method.leader, { name }));
      expectEqual(
        "leader-differs",
        `the value of the leader of ${textOf(name)} at ${member.name}`,
        found?.kv && textOf(found.kv.value),
        value,
      );
    });
  const first = yield* campaign("1");
  const observer = story.anyMember();
  yield* catchUp(observer);
  const observed = observer.stream(Election.method.observe, [{ name }], {
    timeoutMs: waitingMs,
    signal: story.stage.signal,
  });
  const expectObserved = function* (value: string): Work {
    const next = yield* observed.next();
    if (next === undefined) throw new Unsettled("observer-ends", `the observer of ${textOf(name)} ended`);
    expectEqual(
      "leader-differs",
      `the next value that ${observer.name} reports for ${textOf(name)}`,
      next.kv && textOf(next.kv.value),
      value,
    );
  };
  try {
    yield* expectObserved("1");
    yield* story.write(Election.method.proclaim, { ...first, value: bytesOf("2") });
    yield* expectObserved("2");
    yield* story.write(Election.method.resign, first);
    // The same lease has the same key again, with another creation revision.
    yield* campaign("3");
    yield* expectObserved("3");
  } finally {
    observed.close();
  }
  const late = story.write(Election.method.proclaim, { ...first, value: bytesOf("late") });
  yield* expectRefusal("former-leader-acts", "a Proclaim of a leader that has resigned", late, /election: not leader/);
  yield* story.write(Election.method.resign, first);
  yield* expectLeader("3");
  yield* campaign("4");
  yield* expectLeader("4");
  yield* story.write(Lease.method.leaseRevoke, { ID: lease });
  yield* expectLeader(undefined);
}
