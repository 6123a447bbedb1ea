/*
 * What an operator does with the whole cluster: restarts, new flags, a restore from a backup, a forced new cluster. The replicated
 * state must be the same afterwards. A member that had a part of it only in memory shows that here.
 */

import { writeFile } from "node:fs/promises";
import {
  AlarmRequest_AlarmAction as Action,
  Cluster,
  KV,
  Maintenance,
  Watch,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type Procedure, procedures } from "../../../scenarios/plan/exercises.ts";
import { freePorts } from "../../cluster/link/free-ports.ts";
import { runProgram } from "../../cluster/process/run-program.ts";
import { basicEnvironment, faultlineCommand } from "../../cluster/programs.ts";
import { idOf, setAlarm } from "./administration.ts";
import { download } from "./backups.ts";
import type { ExercisedCluster } from "./exercised-cluster.ts";
import type { MemberApi } from "./member-api.ts";
import { expectHealthy } from "./monitoring.ts";
import { type EarlyEnd, Mismatch, Unsettled } from "./outcomes.ts";
import { defragmentAll, exceedQuota, quotaMarginBytes } from "./quota.ts";
import { agreedState, parts } from "./replicated-state.ts";
import { hasShortTokens, logInAsRoot, rights, withAuthentication } from "./rights.ts";
import {
  allKeys,
  bytesOf,
  catchUp,
  type Exercise,
  expectEqual,
  expectRefusal,
  plainOf,
  type Story,
  unless,
} from "./story.ts";

/** Time for the members to start and elect a leader. */
const servesWithinMs = 15_000;
/** Time for a shutdown without a leadership transfer. */
const endsWithinMs = 10_000;

type Steps = (story: Story, cluster: ExercisedCluster) => Promise<void>;

const all = (names: readonly string[], work: (name: string) => Promise<unknown>) => Promise.all(names.map(work));

const restartAfter =
  (stop: "kill" | "shutDown", flags: readonly string[] = []): Steps =>
  async (story, cluster) => {
    const names = cluster.running();
    // n1 may have a much longer election timeout than the others.
    const last = story.stage.members().at(-1);
    // The member that stays must not answer as if it had a quorum.
    const isProbed = last !== undefined && story.stage.members().length > 1 && stop === "kill" && story.chance(50);
    if (isProbed) {
      await all(
        names.filter((name) => name !== last.name),
        cluster.kill,
      );
      await expectUnavailable(story, last);
    }
    await all(names, stop === "kill" ? cluster.kill : (name) => stopInOrder(story, cluster, name));
    if (last !== undefined && names.length > 1 && story.chance(30)) await stopWithoutQuorum(story, cluster, last);
    await all(names, (name) => cluster.start(name, flags));
  };

const stepsOf: { readonly [Name in Procedure]: Steps } = {
  restart: restartAfter("shutDown"),
  crash: restartAfter("kill"),
  defragment: async (story, cluster) => {
    await defragmentAll(story);
    await restartAfter("kill")(story, cluster);
  },
  signTokens: async (story, cluster) => {
    const file = `${cluster.directory}/token.key`;
    await writeFile(file, story.name);
    await restartAfter("shutDown", [`--auth-token=jwt,sign-method=HS256,priv-key=${file},ttl=5m`])(story, cluster);
  },
  setQuota: async (story, cluster) => {
    const quota = (await defragmentAll(story)) + quotaMarginBytes;
    // A member learns its size when it commits.
    await restartAfter("kill", [`--quota-backend-bytes=${quota}`, "--backend-batch-interval=10ms"])(story, cluster);
  },
  restore: async (story, cluster) => {
    const { name } = story.anyMember();
    const bytes = await story.read((member) => download(member, Number.POSITIVE_INFINITY));
    await all(cluster.running(), cluster.kill);
    await cluster.replaceDisk(name, async ({ dataDir, peerUrl }) => {
      const file = `${cluster.directory}/backup.db`;
      await writeFile(file, bytes ?? "");
      const flags = [
        `--data-dir=${dataDir}`,
        `--name=${name}`,
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      const { command, args } = faultlineCommand("etcdutl", "snapshot", "restore", file, ...flags);
      const { exitCode, stderr } = await runProgram([command, ...args], { env: basicEnvironment() });
      if (exitCode !== 0) throw new Mismatch("restore-fails", `a snapshot cannot be restored: ${stderr.trim()}`);
    });
    await cluster.start(name);
  },
  forceNewCluster: async (story, cluster) => {
    const { name } = story.anyMember();
    // etcd keeps only the entries that its log marks as committed, and writes that mark late.
    await all(cluster.running(), story.stage.isOwn ? cluster.kill : (each) => stopInOrder(story, cluster, each));
    await cluster.start(name, ["--force-new-cluster"]);
    if (story.chance(50)) return;
    // The removal of the other members must be durable.
    await story.eventually(async () => {
      // The restart has ended all tokens.
      const { status } = await story.anyMember().http("GET", "/health", { token: "" });
      expectEqual("no-leader", "the status of /health in the new cluster", status, 200);
    }, servesWithinMs);
    await restartAfter("shutDown")(story, cluster);
  },
  movePeerPort: async (story, cluster) => {
    const member = story.anyMember();
    const old = cluster.addresses.find(({ name }) => name === member.name)?.peerUrl ?? "";
    // In a network namespace the drill cannot tell which ports are free.
    if (!old.includes("//127.0.0.1:")) return;
    const url = old.replace(/\d+$/, String(await freePorts(1)));
    const ID = await story.read(() => idOf(member));
    await story.read((any) => any.call(Cluster.method.memberUpdate, { ID, peerURLs: [url] }));
    await stopInOrder(story, cluster, member.name);
    await cluster.start(member.name, [`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`]);
  },
};

/** Exercises that use what a procedure has changed. */
export const followUps: { readonly [Name in Procedure]?: Exercise } = { signTokens: rights, setQuota: exceedQuota };

/** etcd promises neither a time nor an exit code while its peers end too. */
async function stopInOrder(story: Story, cluster: ExercisedCluster, name: string): Promise<void> {
  const { isOwn, config } = story.stage;
  // A leader waits for its transfer up to a request timeout, which is 5 s and two election timeouts.
  const transferMs = isOwn ? 5_000 + 2 * config.tickMs * config.electionTicks : 0;
  const { brokenRule, detail } = await cluster.shutDown(name, endsWithinMs + transferMs);
  if (brokenRule !== undefined && isOwn) throw failedShutdown(brokenRule, `${name} got ${detail}`);
}

/** A busy machine can explain a late end. */
const failedShutdown = (rule: string, text: string): EarlyEnd =>
  rule === "shutdown-late" ? new Unsettled(rule, text) : new Mismatch(rule, text);

/** A member that starts alone waits for a quorum. It must still end when it is asked to. */
async function stopWithoutQuorum(story: Story, cluster: ExercisedCluster, member: MemberApi): Promise<void> {
  await cluster.start(member.name);
  // etcd answers no request before it has a quorum.
  if (story.stage.isOwn) await story.eventually(() => member.http("GET", "/version"), servesWithinMs);
  await story.pause(story.upTo(1_000));
  const { brokenRule, detail } = await cluster.shutDown(member.name, endsWithinMs);
  // etcd promises no exit code for a start that is interrupted.
  if (brokenRule === "shutdown-late" || (brokenRule !== undefined && story.stage.isOwn))
    throw failedShutdown(brokenRule, `${member.name} has no quorum, and got ${detail}`);
}

async function expectUnavailable(story: Story, member: MemberApi): Promise<void> {
  const { tickMs, electionTicks, leaseReads } = story.stage.config;
  // A client can ask that its stream ends when the member has no leader, and then moves to another one.
  const watch = { requestUnion: { case: "createRequest", value: { key: bytesOf("x") } } } as const;
  const watched = async (): Promise<void> => {
    const options = { requireLeader: true, isGrpc: true, timeoutMs: 5_000 + 6 * tickMs * electionTicks };
    for await (const { canceled } of member.stream(Watch.method.watch, [watch], options)) if (canceled) return;
  };
  // With a token, etcd may wait for a quorum before it looks at the stream.
  const ended =
    member.session.token === ""
      ? expectRefusal("served-without-quorum", "a watch that requires a leader", watched(), /no leader/)
      : undefined;
  await Promise.all([ended, leaseReads ? undefined : expectNoRead(member, tickMs * electionTicks)]);
}

async function expectNoRead(member: MemberApi, timeoutMs: number): Promise<void> {
  const briefly = { timeoutMs };
  const [health, read] = await Promise.all([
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
async function keysAt(member: MemberApi, revision: bigint) {
  const listed = await unless(/compacted/, member.call(KV.method.range, { ...allKeys, revision, keysOnly: true }));
  // etcd refuses a hash of the revision at which it has compacted.
  const hashed = await unless(/compacted/, member.call(Maintenance.method.hashKV, { revision }, { isGrpc: true }));
  return { kvs: listed?.kvs.map(plainOf), hashed };
}

/** @param hasUsers authentication is enabled already, with certificates */
export async function followProcedure(
  name: Procedure,
  story: Story,
  cluster: ExercisedCluster,
  hasUsers: boolean,
): Promise<void> {
  const keepsMembers = name !== "restore" && name !== "forceNewCluster";
  if (!hasUsers && !hasShortTokens(story) && story.chance(30)) {
    return withAuthentication(story, () => compareAround(name, story, cluster, () => logInAsRoot(story)));
  }
  const alarmed = keepsMembers && story.chance(30) ? await story.read(idOf) : undefined;
  if (alarmed !== undefined) await setAlarm(story, Action.ACTIVATE, alarmed);
  await compareAround(name, story, cluster, async () => undefined);
  if (alarmed === undefined) return expectHealthy(story);
  const put = await story.read((member) => unless(/space exceeded/, member.call(KV.method.put, { key: bytesOf("x") })));
  expectEqual(
    "alarm-ignored",
    "whether a put succeeds during an alarm from before a restart",
    put !== undefined,
    false,
  );
  await setAlarm(story, Action.DEACTIVATE, alarmed);
}

async function compareAround(
  name: Procedure,
  story: Story,
  cluster: ExercisedCluster,
  logIn: () => Promise<void>,
): Promise<void> {
  const before = await agreedState(story);
  const revision = await story.read(catchUp);
  const keys = await story.read((member) => keysAt(member, revision));
  await stepsOf[name](story, cluster);
  await story.eventually(() => logIn().then(() => Promise.all(story.stage.members().map(catchUp))), servesWithinMs);
  const after = await agreedState(story);
  const when = `after an operator ${procedures[name]}`;
  const isNewCluster = name === "restore" || name === "forceNewCluster";
  // A member that has not published its name yet, or an automatic promotion, also changes the list.
  const isListChanging =
    name === "movePeerPort" ||
    story.stage.config.promoteLearners ||
    before.members.some((member) => member.name === "");
  for (const part of parts) {
    if (part === "members" && isNewCluster)
      expectEqual("members-change", `the number of members ${when}`, after.members.length, 1);
    else if (part !== "members" || !isListChanging)
      expectEqual(`${part}-change`, `the ${part} ${when}`, after[part], before[part]);
  }
  for (const member of story.stage.members()) {
    const current = await story.eventually(() => catchUp(member));
    expectEqual("keys-change", `whether ${member.name} has revision ${revision} ${when}`, current >= revision, true);
    const { kvs, hashed } = await story.eventually(() => keysAt(member, revision));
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
