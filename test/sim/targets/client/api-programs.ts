/*
 * Programs that must pass in both worlds, by the rule that each one asserts.
 */
import { status } from "@grpc/grpc-js";
import { Etcd3 } from "etcd3";
import { expect } from "vitest";
import { KV } from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../../core/wire/gen/v3lockpb/lock_pb.ts";
import type { Program, ProgramFault } from "../../../../sim.ts";
import { call } from "./kit.ts";

interface Case {
  readonly rule: string;
  readonly faults: readonly ProgramFault[];
  readonly program: Program;
}

const key = Buffer.from("key");

export const apiPrograms: readonly Case[] = [
  {
    rule: "a write whose reply is lost takes effect",
    faults: [{ atMs: 0, fault: { fault: "loseReply", client: 0 } }],
    async program({ connect }) {
      const client = connect();
      const dropped = { code: status.UNAVAILABLE, details: "Connection dropped" };
      await expect(call(client, KV.method.put, { key })).rejects.toMatchObject(dropped);
      expect((await call(client, KV.method.range, { key })).count).toBe(1n);
    },
  },
  {
    rule: "a client that is cut off misses its deadline, a disconnected one is refused, and others are served",
    faults: [
      { atMs: 0, fault: { fault: "cutOff", client: "a" } },
      { atMs: 0, fault: { fault: "disconnect", client: "b" } },
    ],
    async program({ connect, sleep, heal }) {
      const [a, b, c] = [connect("a"), connect("b"), connect("c")];
      await sleep(1);
      const late = call(a, KV.method.put, { key }, { deadline: Date.now() + 100 });
      await expect(late).rejects.toMatchObject({ code: status.DEADLINE_EXCEEDED });
      await expect(call(b, Lock.method.lock, { name: key })).rejects.toThrow(
        "14 UNAVAILABLE: No connection established",
      );
      const held = call(a, KV.method.put, { key });
      expect((await call(c, KV.method.range, { key })).count).toBe(0n);
      await heal();
      await held;
      expect((await call(b, KV.method.range, { key })).count).toBe(1n);
    },
  },
  {
    rule: "etcd3 logs in, and a user has only its rights",
    faults: [],
    async program({ connect }) {
      const admin = new Etcd3(connect());
      await admin.role("root").create();
      await (await admin.user("root").create("secret")).addRole("root");
      await (await admin.role("app").create()).grant({ permission: "Readwrite", key: "own" });
      await (await admin.user("app").create("word")).addRole("app");
      await admin.auth.authEnable();
      const login = (password: string) => new Etcd3({ ...connect(), auth: { username: "app", password } });
      const app = login("word");
      await app.put("own").value("1");
      await expect(app.put("other").value("1").exec()).rejects.toThrow("etcdserver: permission denied");
      await expect(login("wrong").get("own").exec()).rejects.toThrow("authentication failed");
    },
  },
  {
    rule: "the lock and election services serve one holder at a time",
    faults: [],
    async program({ connect, sleep }) {
      const [a, b] = [connect(), connect()];
      const held = await call(a, Lock.method.lock, { name: key });
      const waiting = call(b, Lock.method.lock, { name: key });
      expect(await Promise.race([waiting, sleep(300)])).toBeUndefined();
      await call(a, Lock.method.unlock, { key: held.key });
      expect((await waiting).key).not.toEqual(held.key);
      const name = Buffer.from("election");
      await expect(call(b, Election.method.leader, { name })).rejects.toThrow("election: no leader");
      const { leader } = await call(a, Election.method.campaign, { name });
      expect((await call(b, Election.method.leader, { name })).kv?.key).toEqual(leader?.key);
    },
  },
  {
    rule: "members are listed, and maintenance calls are served",
    faults: [],
    async program({ connect }) {
      const { cluster, maintenance } = new Etcd3(connect());
      const { members } = await cluster.memberList({ linearizable: true });
      expect(members.map(({ ID }) => ID)).toContain((await maintenance.status()).leader);
      expect((await maintenance.alarm({ action: "Get" })).alarms).toEqual([]);
      await maintenance.defragment();
    },
  },
  {
    rule: "the checks accept puts that keep a value or a lease, and ranges with filters",
    faults: [],
    async program({ connect }) {
      const etcd = new Etcd3(connect());
      const lease = etcd.lease(60);
      await etcd.put("a").value("kept");
      await etcd.put("a").touch();
      await lease.put("b").value("first");
      await etcd.put("b").value("second").ignoreLease();
      expect(await etcd.getAll().minCreateRevision(4).strings()).toEqual({ b: "second" });
      await etcd.if("a", "Version", "==", 2).then(etcd.getAll().maxModRevision(3)).commit();
      await lease.revoke();
      expect(await etcd.getAll().strings()).toEqual({ a: "kept" });
    },
  },
];
