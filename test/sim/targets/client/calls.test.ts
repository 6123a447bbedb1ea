/*
 * The calls of a program, and the errors that faults cause.
 */
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import { KV, Maintenance } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { checkRun } from "../../../../scenarios/check/check-run.ts";
import { at, simulate } from "../../../../sim.ts";
import { apiPrograms } from "./api-programs.ts";
import { call } from "./kit.ts";

test.each(apiPrograms.map((one) => [one.rule, one] as const))("%s", async (_rule, { faults, program }) => {
  expect(await simulate({ faults }, program)).toMatchObject([{ verdict: "holds" }]);
});

test("a member without a quorum answers with etcd's timeout", () =>
  simulate({ faults: [at(0).isolate("n1")] }, async ({ connect }) => {
    const put = call(connect(), KV.method.put, { key: Buffer.from("key") });
    await expect(put).rejects.toThrow("14 UNAVAILABLE: etcdserver: request timed out");
  }));

test("a program changes the membership", () =>
  simulate({}, async ({ connect, sleep, heal }) => {
    const options = connect();
    const { cluster } = new Etcd3({ ...options, hosts: options.hosts[0] });
    await sleep(6_000);
    await cluster.memberRemove({ ID: "3" });
    await sleep(10_000);
    const { members } = await cluster.memberAdd({ peerURLs: ["http://n4:2380"], isLearner: true });
    expect(members.map(({ name }) => name)).toEqual(["n1", "n2", ""]);
    await heal();
  }));

test("a call that is not simulated names the remedy", () =>
  simulate({}, async ({ connect }) => {
    await expect(call(connect(), Maintenance.method.hash, {})).rejects.toThrow(/UNIMPLEMENTED.*target: "faultline"/);
  }));

test.each(["ignoreValue", "ignoreLease"])("the checks tell a put with %s from one without", async (field) => {
  const faults = [{ atMs: 500, fault: { fault: "loseReply", client: 0 } }] as const;
  const runs = await simulate({ faults }, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect());
    await etcd.lease(60).put("key").value("kept");
    await sleep(1_000);
    await etcd.put("key").ignoreLease().touch();
  });
  const verdicts = runs.map(({ history, plan }) => {
    const without = JSON.parse(JSON.stringify(history, (name, value) => (name === field ? undefined : value)));
    return checkRun(without, plan)[0];
  });
  expect(verdicts).toMatchObject([{ name: "linearizable", verdict: "violated" }]);
});
