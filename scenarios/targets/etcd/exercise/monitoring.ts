/*
 * Probes, metrics, the status and the other pages of a member. Under faults they must only be well formed. On the healed
 * cluster they must agree with the store, and show that the calls which were cancelled have left nothing behind.
 */
import { Cluster, KV, Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { someOf } from "../../../random-values.ts";
import { all, type Work } from "../../../run/work.ts";
import { decoded, type MemberApi } from "./story/member-api.ts";
import { allKeys, type Exercise, expectEqual, revisionOf, type Story } from "./story/story.ts";

const pages = ["/version", "/debug/vars"];
const ownProbes = ["/livez", "/readyz?verbose", "/readyz/linearizable_read", "/health?serializable=true"];
const ofV2 = ["/v2/members", "/v2/members/leader", "/v2/machines", "/v2/stats/self", "/v2/stats/store"];

export const monitoring: Exercise = function* (story) {
  const { isCalm, isOwn, hasV2, members } = story.stage;
  const paths = [...probesOf(story), ...pages, ...(isOwn ? ["/?prefix=x/"] : []), ...(hasV2 ? ofV2 : [])];
  if (!isCalm) {
    const member = story.anyMember();
    yield* all([metricsOf(member), ...someOf(story.random, paths, 2).map((path) => get(member, path))]);
    return;
  }
  yield* expectHealthy(story, paths);
  yield* story.eventually(() => all(members().map((member) => compareMetrics(story, member))));
};

const probesOf = ({ stage }: Story): readonly string[] => ["/health", ...(stage.isOwn ? ownProbes : [])];

const get = (member: MemberApi, path: string) =>
  member.http("GET", path, { token: "", headers: { accept: "text/html" } });

/** A probe has no credentials, and must pass in every healthy state: with users, and after each procedure. */
export const expectHealthy = (story: Story, paths = probesOf(story)): Work =>
  story.eventually(function* () {
    const member = story.anyMember();
    for (const path of paths) {
      const { status } = yield* get(member, path);
      // With users, the status page asks for a password.
      if (!path.startsWith("/?") || status !== 401)
        expectEqual("unhealthy", `the status of ${path} at ${member.name}`, status, 200);
    }
  });

/** The samples without labels. */
function* metricsOf(member: MemberApi): Work<ReadonlyMap<string, number>> {
  const { text } = yield* member.http("GET", "/metrics");
  const samples = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return decoded("/metrics", () => {
    const values = new Map<string, number>();
    for (const line of samples) {
      const [, series = "", value = ""] = /^(\w+(?:\{.*\})?) (\S+)$/.exec(line) ?? [];
      if (series === "" || values.has(series)) throw new Error(`the line ${line} is no new sample`);
      values.set(series, Number(value));
    }
    return values;
  });
}

function* compareMetrics({ stage }: Story, member: MemberApi): Work {
  const counted = yield* member.call(KV.method.range, { ...allKeys, countOnly: true });
  const status = yield* member.call(Maintenance.method.status, {});
  const { members } = yield* member.call(Cluster.method.memberList, {});
  const metrics = yield* metricsOf(member);
  const leader = members.find(({ ID }) => ID === status.leader);
  expectEqual("status-differs", `whether the leader of ${member.name} is a voter`, leader?.isLearner, false);
  const expected = {
    etcd_server_has_leader: 1,
    etcd_server_is_leader: Number(leader?.name === member.name),
    etcd_server_is_learner: 0,
    etcd_server_proposals_pending: 0,
    etcd_debugging_mvcc_current_revision: Number(revisionOf(counted)),
    // The gauges of etcd drift after a snapshot or a cancelled watch.
    ...(stage.isOwn && {
      etcd_debugging_mvcc_keys_total: Number(counted.count),
      etcd_debugging_mvcc_slow_watcher_total: 0,
      // API v2 watches its own keys for their expiry.
      etcd_debugging_mvcc_watcher_total: Number(stage.hasV2),
      etcd_debugging_mvcc_watch_stream_total: Number(stage.hasV2),
      etcd_mvcc_db_open_read_transactions: 0,
      etcd_server_snapshot_apply_in_progress_total: 0,
    }),
  };
  for (const [name, value] of Object.entries(expected)) {
    expectEqual("metric-differs", `${name} at ${member.name}`, metrics.get(name), value);
  }
}
