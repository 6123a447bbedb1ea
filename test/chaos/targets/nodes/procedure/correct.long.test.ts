/*
 * Twelve correct procedures raise no false alarm, alone or beside a busy loop. FAULTLINE_ETCD selects the release.
 * They take turns, because each drill with its three members needs about one processor.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { whyNoStockEtcd } from "../../../cluster/stock-etcd.ts";
import { drill, replacement, rollingRestart } from "./procedure-drill.ts";

beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

const leader = `all=$client_n1,$client_n2,$client_n3
  url=$(etcdctl --endpoints $all endpoint status | grep ', true, ' | cut -d, -f1)
  for name in n1 n2 n3; do eval "own=\\$client_$name"; [ "$own" != "$url" ] || leader=$name; done`;

const pauseOf = (name: string): string => `kill -STOP $(cat ${name}.pid); sleep 4; kill -CONT $(cat ${name}.pid)`;

const rollingKills = `for name in n1 n2 n3; do
  kill -KILL $(cat $name.pid); node stop $name || :; node start $name; node wait $name; done`;

const procedures = Object.entries({
  "a rolling restart": rollingRestart,
  "a kill of the leader": `${leader}; kill -KILL $(cat $leader.pid); sleep 4; node start $leader`,
  "a pause of a follower": `${leader}; [ $leader = n1 ] && other=n2 || other=n1; ${pauseOf("$other")}`,
  "a move of the leadership": `${leader}; [ $leader = n1 ] && next=$peer_n2 || next=$peer_n1
    etcdctl --endpoints $url move-leader $(id $next)`,
  "a compaction and a defragmentation": `ctl compact $(ctl get none -w fields | awk '/"Revision"/ { print $3 }')
    ctl defrag --cluster`,
  "a replacement at the same address": `node stop n3; ctl member remove $(id $peer_n3); mv n3 n3.old
    ctl member add n3 --peer-urls $peer_n3; node start n3 --initial-cluster-state existing`,
  "a replacement at a new address": replacement(),
  "a replacement at a new address, and a kill of another member": `${replacement()}
    kill -KILL $(cat n1.pid); sleep 4; node start n1`,
  "a change of a client port in two steps, and a kill of another member": `for urls in $client_n3,$client_n4 $client_n4; do
      node stop n3; node start n3 --listen-client-urls $urls --advertise-client-urls $client_n4
      until etcdctl --endpoints $client_n4 endpoint health; do sleep 1; done; sleep 2
    done; kill -KILL $(cat n1.pid); sleep 4; node start n1`,
  "a new member that later takes over the old endpoint": `${replacement()}
    kill -KILL $(cat n1.pid); sleep 4; node start n1; node wait n1; sleep 1
    node stop n4; node start n4 --listen-client-urls $client_n3,$client_n4`,
  "a fourth voter through a learner": `ctl member add n4 --learner --peer-urls $peer_n4
    MEMBERS=$members,n4=$peer_n4 node start n4 --initial-cluster-state existing; ctl member promote $(id $peer_n4)`,
});

describe.for(["alone", "beside a busy loop"])("%s", (load) => {
  let loop: ChildProcess | undefined;
  beforeAll(() => {
    if (load !== "alone") loop = spawn("sh", ["-c", "while kill -0 $PPID; do :; done"], { stdio: "ignore" });
  });
  afterAll(() => void loop?.kill("SIGKILL"));

  test.for(procedures)("%s holds", async ([, script]) => {
    const { code, stderr, failed } = await (await drill(script, { "keep-quorum": true })).ended;
    expect({ code, failed }, stderr).toEqual({ code: 0, failed: [] });
  });

  // Two kills can be 0.1 s apart. A drill that stalls for so long cannot see their order, and must say that.
  test("rolling kills without a pause keep the quorum", async () => {
    const { code, stderr, failed } = await (await drill(rollingKills, { "keep-quorum": true })).ended;
    const hasStalled = load !== "alone" && stderr.includes("the drill could not see whether half of the voters");
    expect({ code, failed }, stderr).toEqual(
      hasStalled ? { code: 1, failed: ["procedure unknown"] } : { code: 0, failed: [] },
    );
  });

  // The whole run need not hold: a paused leader can revoke renewed leases (scenarios/verdict/signature/etcd-bugs.ts).
  test("a pause of the leader keeps the quorum", async () => {
    const { stderr, failed } = await (await drill(`${leader}; ${pauseOf("$leader")}`, { "keep-quorum": true })).ended;
    expect(failed, stderr).toEqual(stderr.includes("violates leases (lease-early)") ? ["leases violated"] : []);
  });
});
