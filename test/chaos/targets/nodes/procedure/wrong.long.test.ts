/*
 * Procedures that harm a cluster of stock etcd, or take it out of the drill's sight, each with its verdict.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test } from "vitest";
import { whyNoStockEtcd } from "../../../cluster/stock-etcd.ts";
import { drill, replacement } from "./procedure-drill.ts";

beforeEach(({ skip }) => skip(whyNoStockEtcd !== undefined, whyNoStockEtcd));

const kill = (...names: readonly string[]): string =>
  `kill -KILL $(cat ${names.map((name) => `${name}.pid`).join(" ")}); ${names.map((name) => `node stop ${name} || :`).join("; ")}`;
const killAll = kill("n1", "n2", "n3");
const startAll = "for name in n1 n2 n3; do node start $name; done";
const settings = { "keep-quorum": undefined, "command-timeout": 20 };
const headlineIn = (stderr: string): string | undefined => /^failure +(.*)/m.exec(stderr)?.[1];
const someLost = /^impact +lost writes: at least \d+ acknowledged write/m;

describe("a procedure", () => {
  test("a quota below the size of the data raises an alarm, and the gap shows it", async () => {
    const script = `${kill("n3")}; node start n3 --quota-backend-bytes 20000
      until etcdctl --endpoints $client_n1 alarm list | grep NOSPACE; do sleep 0.5; done; sleep 6`;
    const limited = { ...settings, "failover-limit": 5_000 };
    const { code, stderr, run, rules, failed } = await (await drill(script, limited)).ended;
    expect({ code, rules }, stderr).toEqual({ code: 1, rules: ["alarm-raised"] });
    expect(headlineIn(stderr), stderr).toContain("the cluster has an alarm");
    expect(stderr).toContain("has the alarm NOSPACE");
    expect(failed).toContain("failover-limit violated");
    expect(run.unavailableMs).toBeGreaterThan(6_000);
  });

  test("an alarm that refuses writes for longer than any election violates the default failover-limit", async () => {
    const script = `member=$(curl -s -d '{}' $client_n1/v3/maintenance/status | sed 's/.*"member_id":"\\([0-9]*\\)".*/\\1/')
      curl -s -d "{\\"action\\":\\"ACTIVATE\\",\\"memberID\\":\\"$member\\",\\"alarm\\":\\"NOSPACE\\"}" $client_n1/v3/maintenance/alarm
      sleep 25; ctl alarm disarm; sleep 2`;
    const { code, stderr, failed } = await (await drill(script, settings)).ended;
    expect({ code, failed }, stderr).toEqual({ code: 1, failed: ["failover-limit violated"] });
    expect(stderr).toContain("set failover-limit in nodes.json");
  });

  test.for([3, 1_500])("empty volumes lose the data of a cluster with %i writes", async (writes) => {
    const script = `${killAll}; rm -r n1 n2 n3; ${startAll}`;
    const { cwd, ended } = await drill(script, settings, { writes });
    const { code, stderr, run, rules } = await ended;
    expect([code, rules?.[0]], stderr).toEqual([1, "data-lost"]);
    expect(headlineIn(stderr), stderr).toContain("the cluster has lost its data");
    expect(stderr).toMatch(someLost);
    expect(readFileSync(join(cwd, run.run, "history.jsonl"), "utf8")).not.toMatch(/"(mod|create|start)?revision":-/i);
  });

  test("a member that starts alone on an empty volume splits the cluster", async () => {
    const script = `${kill("n1")}; rm -r n1; MEMBERS=n1=$peer_n1 node start n1 --initial-cluster-token other; node wait n1`;
    const { code, stderr, rules } = await (await drill(script, settings, { writes: 500 })).ended;
    expect({ code, rules }, stderr).toEqual({ code: 1, rules: ["cluster-split"] });
    expect(headlineIn(stderr), stderr).toContain("the cluster has split");
    expect(stderr).toMatch(someLost);
  });

  test.for([
    ["a restart of all members at once", "quorum-lost", `${killAll}; ${startAll}`],
    [
      "a kill of the majority with an immediate restart",
      "quorum-lost",
      `${kill("n1", "n2")}; node start n1; node start n2`,
    ],
    [
      "a pause of the majority",
      "quorum-lost",
      "kill -STOP $(cat n1.pid n2.pid); sleep 5; kill -CONT $(cat n1.pid n2.pid)",
    ],
    [
      "a replacement that stops the old member before the new one starts",
      "quorum-lost",
      `ctl member add n4 --peer-urls $peer_n4; ${kill("n3")}; sleep 4
        MEMBERS=$members,n4=$peer_n4 node start n4 --initial-cluster-state existing; node wait n4
        ctl member remove $(id $peer_n3)`,
    ],
    [
      "a rolling restart that does not wait for slow starts",
      "quorum-lost",
      "for name in n1 n2 n3; do node stop $name; (sleep 10; node start $name) & done; wait",
    ],
    [
      "a kill of two members that advertise new client URLs",
      "quorum-lost",
      `rename() { eval "url=\\$client_$1"; node start $1 --advertise-client-urls http://localhost:\${url##*:}; }
        for name in n2 n3; do node stop $name; rename $name; node wait $name; sleep 3; done
        ${kill("n2", "n3")}; sleep 2; rename n2; rename n3`,
    ],
    [
      "a pause of the first node right after the addition of a voter",
      "quorum-lost",
      `ctl member add m4 --peer-urls $peer_n4; kill -STOP $(cat n1.pid); sleep 5.6; kill -CONT $(cat n1.pid)
        ctl member remove $(id $peer_n4)`,
    ],
    [
      "a kill of a new voter that the file lacks, and of a second one",
      "quorum-lost",
      `ctl member add n4 --peer-urls $peer_n4
        four() { MEMBERS=$members,n4=$peer_n4 node start n4 --initial-cluster-state existing; }
        four; node wait n4; sleep 3; ${kill("n3", "n4")}; sleep 4; node start n3; four`,
    ],
    ["a new voter that never starts", "tolerance-fell", "ctl member add m4 --peer-urls $peer_n4"],
    ["a removal without a replacement", "tolerance-fell", "node stop n3; ctl member remove $(id $peer_n3)"],
  ] as const)("%s breaks only the rule %s", async ([, rule, script]) => {
    const { code, stderr, rules, failed } = await (await drill(script, settings)).ended;
    expect({ code, failed, rules: [...new Set(rules)] }, stderr).toEqual({
      code: 1,
      failed: ["procedure violated"],
      rules: [rule],
    });
  });

  test("an orderly restart of two members at once does not hold", async () => {
    // Whether a read meets the short time without both processes is chance.
    const script = "kill $(cat n1.pid n2.pid); node stop n1; node stop n2; node start n1; node start n2";
    const { code, stderr } = await (await drill(script, settings)).ended;
    expect(code, stderr).toBe(1);
    expect(stderr).toMatch(
      /^ +(?:violates procedure .*n1, n2 did not answer|procedure: .*silent at the same time \(n1, n2;)/m,
    );
  });

  test("with keep-quorum: false, two stopped members hold, and the note agrees with the gap", async () => {
    const script = "kill $(cat n1.pid); sleep 0.5; node stop n2; node stop n1; sleep 8; node start n1; node start n2";
    const { code, stderr, run } = await (await drill(script, { "keep-quorum": false })).ended;
    expect(code, stderr).toBe(0);
    const seconds = /no quorum for about ([\d.]+) s/.exec(run.cluster?.notes.join() ?? "")?.[1];
    expect(Math.abs(Number(seconds) * 1_000 - (run.unavailableMs ?? 0)), stderr).toBeLessThan(2_000);
  });

  test("a new voter that only its peers reach holds, and is untested", async () => {
    const script = replacement("--advertise-client-urls $peer_n3");
    const { code, stderr } = await (await drill(script, settings)).ended;
    expect(code, stderr).toBe(0);
    expect(stderr).toMatch(/^untested .*the voter n4.*the other members show that it takes part/m);
  });

  test("a command that locks the drill out is unknown, with that cause", async () => {
    const script = "ctl user add root:secret; ctl user grant-role root root; ctl auth enable";
    const limited = { ...settings, "failover-limit": 10_000 };
    const { stderr, run } = await (await drill(script, limited)).ended;
    expect(run.verdict, stderr).toBe("unknown");
    expect(stderr).toContain("because the cluster refused its user (etcdserver: user name is empty)");
  });

  test("a new voter that neither the drill nor its peers reach is unknown", async () => {
    // Nothing listens on the old peer port of n3.
    const script = `${replacement("--advertise-client-urls $peer_n3")}; ${kill("n4")}`;
    const { stderr, run, failed } = await (await drill(script, settings)).ended;
    expect(failed, stderr).toEqual(["procedure unknown"]);
    expect(run.checks).toContainEqual(
      expect.objectContaining({ detail: expect.stringContaining("cannot tell from its machine whether the voter n4") }),
    );
  });

  test("a replacement of all members at new addresses is unknown", async () => {
    const script = `for old in n1 n2 n3; do
        eval "client=\\$client_$old peer=\\$peer_$old"; new=new_$old
        new_client=http://127.0.0.2:\${client##*:} new_peer=http://127.0.0.2:\${peer##*:}
        { echo; echo "client_$new=$new_client peer_$new=$new_peer"; } >>cluster.sh
        node stop $old; ctl member remove $(id $peer); ctl member add $new --peer-urls $new_peer
        members=$(echo $members | sed "s|$old=$peer|$new=$new_peer|")
        MEMBERS=$members node start $new --initial-cluster-state existing; node wait $new
        eval "client_$old=$new_client"
      done`;
    const limited = { ...settings, "failover-limit": 10_000 };
    const { stderr, run } = await (await drill(script, limited)).ended;
    expect(run.verdict, stderr).toBe("unknown");
    expect(stderr).toContain("no node of nodes.json is a voter any more");
    expect(run.cluster?.nodes.filter(({ serves }) => serves)).toHaveLength(3);
  });
});
