import type { DescMethod } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { promiseOf } from "../../../../../chaos/drill/load/work-promises.ts";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { Election } from "../../../../../core/wire/gen/v3electionpb/election_pb.ts";
import { Lock } from "../../../../../core/wire/gen/v3lockpb/lock_pb.ts";
import { waitFor } from "../../../../../scenarios/run/work.ts";
import { callsOnKeys, otherCalls, textOfCall } from "../../../../../scenarios/targets/etcd/exercise/calls.ts";
import type { MemberApi } from "../../../../../scenarios/targets/etcd/exercise/story/member-api.ts";
import type { Story } from "../../../../../scenarios/targets/etcd/exercise/story/story.ts";

const story = { name: "story" } as Story;
const calls = [...callsOnKeys(story, 1n), ...otherCalls(story, 1n)];

test("the table has every call of the API, except those with a reason", async () => {
  const sent = new Set<DescMethod>();
  const member = { call: (method: DescMethod) => waitFor<object>((done) => done(sent.add(method))) };
  for (const { send } of calls) await promiseOf(send(member as unknown as MemberApi));
  const methods = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election].flatMap((it) => it.methods);
  // A login needs no right, and etcd ends a denied Observe without a reason.
  expect(methods.filter((method) => !sent.has(method)).map(({ name }) => name)).toEqual(["Authenticate", "Observe"]);
});

test("each call has its own name, because a cause contains it", () => {
  expect(new Set(calls.map(textOfCall)).size).toBe(calls.length);
  expect(calls.map(textOfCall)).toContain("a nested put");
});
