/*
 * What an operator does with the whole cluster: restarts, new flags, a restore from a backup, a forced new cluster. The replicated
 * state must be the same afterwards. A member that had a part of it only in memory shows that here.
 */

import { Cluster, KV, Maintenance, Watch } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type Procedure, procedures } from "../../../plan/exercises.ts";
import type { FaultResult } from "../../../run/faults/fault-effect.ts";
import { shutdownResultOf } from "../../../run/faults/makers/processes.ts";
import { all, atOnce, readUntil, type Work } from "../../../run/work.ts";
import { compaction, idOf, moveLeader } from "./administration.ts";
import { hasShortTokens, logInAsRoot } from "./authentication.ts";
import { download } from "./backups.ts";
import { alarm, authentication, learner, leasedKey, permission } from "./conditions.ts";
import { expectHealthy } from "./monitoring.ts";
import { defragmentAll, exceedQuota, quotaMarginBytes } from "./quota.ts";
import { agreedState, parts } from "./replicated-state.ts";
import { rights } from "./rights.ts";
import { outlastSlowTimers, slowTimerFlags, timeSkipperOf } from "./slow-timers.ts";
import type { ExercisedCluster } from "./story/exercised-cluster.ts";
import type { MemberApi } from "./story/member-api.ts";
import { type EarlyEnd, Mismatch, Unsettled } from "./story/outcomes.ts";
import {
  allKeys,
  bytesOf,
  type Condition,
  catchUp,
  type Exercise,
  earlyEndOf,
  expectEqual,
  expectRefusal,
  plainOf,
  retryMs,
  type Story,
  unless,
} from "./story/story.ts";

/** Time for the members to start and elect a leader. */
const servesWithinMs = 15_000;
/** Time for a shutdown without a leadership transfer. */
const endsWithinMs = 10_000;

type Steps = (story: Story, cluster: ExercisedCluster) => Work;

const forAll = (names: readonly string[], work: (name: string) => Work<unknown>) => all(names.map(work));

const restartAfter = (stop: "kill" | "shutDown", flags: readonly string[] = []): Steps =>
  function* (story, cluster) {
    const names = cluster.running();
    // n1 may have a much longer election timeout than the others.
    const last = story.stage.members().at(-1);
    // The member that stays must not answer as if it had a quorum.
    const isProbed = last !== undefined && story.stage.members().length > 1 && stop === "kill" && story.chance(50);
    if (isProbed) {
      yield* forAll(
        names.filter((name) => name !== last.name),
        cluster.kill,
      );
      yield* expectUnavailable(story, last);
    }
    yield* forAll(names, stop === "kill" ? cluster.kill : (name) => stopInOrder(story, cluster, name));
    if (last !== undefined && names.length > 1 && story.chance(30)) yield* stopWithoutQuorum(story, cluster, last);
    yield* forAll(names, (name) => cluster.start(name, flags));
  };

const withSlowTimers = restartAfter("shutDown", slowTimerFlags);

const stepsOf: { readonly [Name in Procedure]: Steps } = {
  restart: restartAfter("shutDown"),
  crash: restartAfter("kill"),
  defragment: function* (story, cluster) {
    yield* defragmentAll(story);
    yield* restartAfter("kill")(story, cluster);
  },
  signTokens: function* (story, cluster) {
    const file = yield* cluster.writeFile("token.key", story.name);
    yield* restartAfter("shutDown", [`--auth-token=jwt,sign-method=HS256,priv-key=${file},ttl=5m`])(story, cluster);
  },
  setQuota: function* (story, cluster) {
    const quota = (yield* defragmentAll(story)) + quotaMarginBytes;
    // A member learns its size when it commits.
    yield* restartAfter("kill", [`--quota-backend-bytes=${quota}`, "--backend-batch-interval=10ms"])(story, cluster);
  },
  waitMinutes: function* (story, cluster) {
    if (yield* timeSkipperOf(story)) yield* withSlowTimers(story, cluster);
  },
  restore: function* (story, cluster) {
    const { name } = story.anyMember();
    const bytes = yield* story.read((member) => download(member, Number.POSITIVE_INFINITY));
    yield* forAll(cluster.running(), cluster.kill);
    const error = yield* cluster.restore(name, bytes ?? new Uint8Array());
    if (error !== undefined) throw new Mismatch("restore-fails", `a snapshot cannot be restored: ${error}`);
    yield* cluster.start(name);
  },
  forceNewCluster: function* (story, cluster) {
    const { name } = story.anyMember();
    if (cluster.running().length === 1) story.stage.skip("the cluster had no other member that it could remove");
    // etcd keeps only the entries that its log marks as committed, and writes that mark late.
    yield* forAll(cluster.running(), story.stage.isOwn ? cluster.kill : (each) => stopInOrder(story, cluster, each));
    yield* cluster.start(name, ["--force-new-cluster"]);
    if (story.chance(50)) return;
    // The removal of the other members must be durable.
    yield* story.eventually(function* () {
      // The restart has ended all tokens.
      const { status } = yield* story.anyMember().http("GET", "/health", { token: "" });
      expectEqual("no-leader", "the status of /health in the new cluster", status, 200);
    }, servesWithinMs);
    // An operator may forget to remove the flag.
    yield* restartAfter("shutDown", story.chance(50) ? ["--force-new-cluster"] : [])(story, cluster);
  },
  movePeerPort: function* (story, cluster) {
    const member = story.anyMember();
    const url = yield* cluster.movedPeerUrl(member.name);
    if (url === undefined) return story.stage.skip("the drill cannot find a free port in a network namespace");
    const ID = yield* story.read(() => idOf(member));
    yield* story.read((any) => any.call(Cluster.method.memberUpdate, { ID, peerURLs: [url] }));
    yield* stopInOrder(story, cluster, member.name);
    yield* cluster.start(member.name, [`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`]);
  },
};

/** Exercises that use what a procedure has changed. */
export const followUps: { readonly [Name in Procedure]?: Exercise } = {
  signTokens: rights,
  setQuota: exceedQuota,
  *waitMinutes(story) {
    const { cluster } = story.stage;
    const skipTime = yield* timeSkipperOf(story);
    if (skipTime === undefined) return;
    yield* outlastSlowTimers(story, {
      skipTime,
      *restart() {
        yield* withSlowTimers(story, cluster);
        yield* awaitService(story, false);
      },
    });
  },
};

/** etcd promises neither a time nor an exit code while its peers end too. */
function* stopInOrder(story: Story, cluster: ExercisedCluster, name: string): Work {
  const { isOwn, config } = story.stage;
  // A leader waits for its transfer up to a request timeout, which is 5 s and two election timeouts.
  const transferMs = isOwn ? 5_000 + 2 * config.tickMs * config.electionTicks : 0;
  const { brokenRule, detail } = yield* shutDown(cluster, name, endsWithinMs + transferMs);
  if (brokenRule !== undefined && isOwn) throw failedShutdown(brokenRule, `${name} got ${detail}`);
}

/** A busy machine can explain a late end. */
const failedShutdown = (rule: string, text: string): EarlyEnd =>
  rule === "shutdown-late" ? new Unsettled(rule, text) : new Mismatch(rule, text);

/** A member that starts alone waits for a quorum. It must still end when it is asked to. */
function* stopWithoutQuorum(story: Story, cluster: ExercisedCluster, member: MemberApi): Work {
  yield* cluster.start(member.name);
  // etcd answers no request before it has a quorum.
  if (story.stage.isOwn) yield* story.eventually(() => member.http("GET", "/version"), servesWithinMs);
  yield* story.pause(story.upTo(1_000));
  const { brokenRule, detail } = yield* shutDown(cluster, member.name, endsWithinMs);
  // etcd promises no exit code for a start that is interrupted.
  if (brokenRule === "shutdown-late" || (brokenRule !== undefined && story.stage.isOwn))
    throw failedShutdown(brokenRule, `${member.name} has no quorum, and got ${detail}`);
}

function* expectUnavailable(story: Story, member: MemberApi): Work {
  const { tickMs, electionTicks, leaseReads } = story.stage.config;
  // A client can ask that its stream ends when the member has no leader, and then moves to another one.
  const watch = { requestUnion: { case: "createRequest", value: { key: bytesOf("x") } } } as const;
  const watched = function* (): Work {
    const options = { requireLeader: true, isGrpc: true, timeoutMs: 5_000 + 6 * tickMs * electionTicks };
    yield* readUntil(member.stream(Watch.method.watch, [watch], options), ({ canceled }) => canceled);
  };
  // With a token, etcd may wait for a quorum before it looks at the stream.
  const ended =
    member.session.token === ""
      ? expectRefusal("served-without-quorum", "a watch that requires a leader", watched(), /no leader/)
      : atOnce();
  yield* all([ended, leaseReads ? atOnce() : expectNoRead(member, tickMs * electionTicks)]);
}

function* expectNoRead(member: MemberApi, timeoutMs: number): Work {
  const briefly = { timeoutMs };
  const [health, read] = yield* all([
    unless(/./, member.http("GET", "/health", briefly)),
    unless(/./, member.call(KV.method.range, { key: bytesOf("\0") }, briefly)),
  ]);
  expectEqual(
    "served-without-quorum",
    `whether ${member.name} answers a linearizable read without a quorum`,
    read !== undefined,
    false,
  );
  expectEqual(
    "served-without-quorum",
    `whether ${member.name} reports health without a quorum`,
    health?.status === 200,
    false,
  );
}

/** The keys at one revision, and the state of the compaction. Undefined: an automatic compaction has removed them. */
function* keysAt(member: MemberApi, revision: bigint) {
  const listed = yield* unless(/compacted/, member.call(KV.method.range, { ...allKeys, revision, keysOnly: true }));
  // etcd refuses a hash of the revision at which it has compacted.
  const hashed = yield* unless(/compacted/, member.call(Maintenance.method.hashKV, { revision }, { isGrpc: true }));
  return { kvs: listed?.kvs.map(plainOf), hashed };
}

/** These come first and leave the flags as they are, so that one member can start again by itself. */
const plainRestarts: readonly Procedure[] = ["restart", "crash", "defragment"];
const makesNewCluster = (name: Procedure): boolean => name === "restore" || name === "forceNewCluster";

/**
 * Turns some conditions on, follows the procedure, and turns them off.
 *
 * @param hasUsers authentication is enabled already, with certificates
 */
export function* followProcedure(name: Procedure, story: Story, hasUsers: boolean): Work {
  const { cluster } = story.stage;
  const logsIn = !hasUsers && !hasShortTokens(story) && story.chance(50);
  const possible = [
    ...[leasedKey, compaction],
    // The learner takes the port to which a member would move.
    ...(name === "movePeerPort" ? [] : [learner]),
    // An alarm comes last, because it refuses the writes of the others.
    ...(makesNewCluster(name) ? [] : [alarm]),
  ];
  const kinds = [...(logsIn ? [authentication, permission] : []), ...possible.filter(() => story.chance(60))];
  const conditions = kinds.map((kind) => ({ ...kind(story), stays: kind !== learner || !makesNewCluster(name) }));
  const serve = () => awaitService(story, logsIn);
  const verify = (condition: Condition, isOn: boolean) =>
    all(story.stage.members().map((member) => story.read(() => condition.verify(member, isOn))));
  function* turn(turned: readonly Condition[], isOn: boolean): Work {
    function* change(): Work {
      for (const { begin, end } of turned) {
        yield* story.eventually(isOn ? begin : end, retryMs);
        yield* serve();
      }
    }
    const mayMiss = turned.length > 0 && plainRestarts.includes(name) && story.stage.members().length > 2;
    const isMissed = mayMiss && story.chance(75);
    yield* isMissed ? missedByOne(story, change(), serve) : change();
    for (const condition of turned) {
      const end = yield* earlyEndOf(verify(condition, isOn));
      // The cause names the moment, to tell this failure from one that the procedure has caused.
      const when = isMissed ? "after a change that one member has missed" : "just after a change";
      if (end !== undefined)
        throw end instanceof Mismatch ? new Mismatch(end.rule, `${when}: ${end.message}`, when) : end;
    }
  }
  yield* turn(conditions, true);
  yield* compareAround(name, story, cluster, serve);
  for (const condition of conditions) if (condition.stays) yield* verify(condition, true);
  // The end of a permission shows only while authentication is enabled.
  const last = conditions.splice(0, logsIn ? 1 : 0);
  yield* turn(conditions.reverse(), false);
  yield* turn(last, false);
  yield* expectHealthy(story);
}

/** @param logsIn authentication may be enabled. A restart has then ended the tokens */
function awaitService(story: Story, logsIn: boolean): Work {
  return story.eventually(function* () {
    for (const { session } of story.stage.members()) session.token = "";
    // A snapshot has no tokens, so a member that catches up can miss those of the first round.
    for (let round = 0; round < (logsIn ? 2 : 1); round++) {
      if (logsIn) yield* unless(/authentication is not enabled/, logInAsRoot(story));
      yield* all(story.stage.members().map(catchUp));
    }
  }, servesWithinMs);
}

/** With a longer log, the member catches up without a snapshot. */
const missedEntriesMax = 40;

/** One member is down during the change. It may lead afterwards, because only a leader answers from its own leases. */
function* missedByOne(story: Story, change: Work<unknown>, serve: () => Work): Work {
  const { cluster, config } = story.stage;
  const absent = story.anyMember();
  // A call would otherwise go to the dead leader, and wait for its time limit.
  yield* moveLeader(
    story,
    story.stage.members().find((member) => member !== absent),
  );
  yield* cluster.kill(absent.name);
  yield* change;
  const length = config.snapshotEntries + config.snapshotCatchUpEntries + 2;
  const addEntry = () => story.read((member) => member.call(KV.method.deleteRange, { key: bytesOf("x/missing") }));
  if (length <= missedEntriesMax) yield* all(Array.from({ length }, addEntry));
  yield* cluster.start(absent.name);
  yield* serve();
  if (story.chance(50)) yield* moveLeader(story, absent);
}

function* compareAround(name: Procedure, story: Story, cluster: ExercisedCluster, serve: () => Work): Work {
  const before = yield* agreedState(story);
  const revision = yield* story.read(catchUp);
  const keys = yield* story.read((member) => keysAt(member, revision));
  yield* stepsOf[name](story, cluster);
  yield* serve();
  const after = yield* agreedState(story);
  const when = `after an operator ${procedures[name]}`;
  // A member that has not published its name yet, or an automatic promotion, also changes the list.
  const isListChanging =
    name === "movePeerPort" ||
    story.stage.config.promoteLearners ||
    before.members.some((member) => member.name === "");
  for (const part of parts) {
    if (part === "members" && makesNewCluster(name))
      expectEqual("members-change", `the number of members ${when}`, after.members.length, 1);
    else if (part !== "members" || !isListChanging)
      expectEqual(`${part}-change`, `the ${part} ${when}`, after[part], before[part]);
  }
  for (const member of story.stage.members()) {
    const current = yield* story.eventually(() => catchUp(member));
    expectEqual("keys-change", `whether ${member.name} has revision ${revision} ${when}`, current >= revision, true);
    const { kvs, hashed } = yield* story.eventually(() => keysAt(member, revision));
    if (kvs !== undefined && keys.kvs !== undefined)
      expectEqual("keys-change", `the keys of ${member.name} ${when}`, kvs, keys.kvs);
    if (hashed === undefined || keys.hashed === undefined || hashed.compactRevision > keys.hashed.compactRevision)
      continue;
    expectEqual(
      "keys-change",
      `the compaction revision and the hash of ${member.name} ${when}`,
      [hashed.compactRevision, hashed.hash],
      [keys.hashed.compactRevision, keys.hashed.hash],
    );
  }
}

function* shutDown(cluster: ExercisedCluster, name: string, withinMs: number): Work<FaultResult> {
  return shutdownResultOf(name, yield* cluster.shutDown(name, withinMs), { target: name, withinMs });
}
