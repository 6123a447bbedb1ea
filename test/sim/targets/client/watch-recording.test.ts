/*
 * How the history of a program records fragments and requested progress notifications.
 */
import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Client, credentials } from "@grpc/grpc-js";
import { Etcd3 } from "etcd3";
import { expect, test } from "vitest";
import {
  WatchRequestSchema,
  type WatchResponse,
  WatchResponseSchema,
} from "../../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { type ClientOptions, type ProgramFault, simulate } from "../../../../sim.ts";
import { temporaryOut } from "./kit.ts";

type WatchRequest = NonNullable<MessageInitShape<typeof WatchRequestSchema>["requestUnion"]>;

function watchStream({ hosts, grpcOptions }: ClientOptions) {
  const stream = new Client(hosts[0], credentials.createInsecure(), grpcOptions).makeBidiStreamRequest(
    "/etcdserverpb.Watch/Watch",
    (requestUnion: WatchRequest) =>
      Buffer.from(toBinary(WatchRequestSchema, create(WatchRequestSchema, { requestUnion }))),
    (bytes) => fromBinary(WatchResponseSchema, bytes),
  );
  const responses: WatchResponse[] = [];
  stream.on("data", (response: WatchResponse) => responses.push(response)).on("error", () => stream.destroy());
  return { stream, responses };
}

const range = { key: Buffer.from("k"), rangeEnd: Buffer.from("l") };

/** Only real members split a response. */
async function deleteLargeValues(faults: readonly ProgramFault[]) {
  const memberSettings = { requestBytesMax: 1_000 };
  const options = { faults, memberSettings, members: 1, target: "faultline", out: temporaryOut() } as const;
  const [run] = await simulate(options, async ({ connect, sleep }) => {
    const etcd = new Etcd3(connect("writer"));
    const keys = Array.from({ length: 700 }, (_none, number) => `k${number}`);
    await Promise.all(keys.map((key) => etcd.put(key).value("x".repeat(900)).exec()));
    const { stream, responses } = watchStream(connect("watcher"));
    stream.write({ case: "createRequest", value: { ...range, prevKv: true, fragment: true } });
    while (responses.length < 1) await sleep(10);
    await etcd.delete().prefix("k");
    while (responses.length < 3 && !stream.destroyed) await sleep(10);
    return responses.filter(({ fragment }) => fragment).length;
  });
  const sizes = run?.history.flatMap((event) =>
    event.type === "watchReply" && !event.created ? event.events.length : [],
  );
  return { fragments: run?.result, sizes };
}

test("the fragments of a watch response are recorded as one response", async () => {
  expect(await deleteLargeValues([])).toEqual({ fragments: 1, sizes: [700] });
});

test("a series of fragments that breaks off is not recorded", async () => {
  const faults: ProgramFault[] = [
    { atMs: 0, fault: { fault: "disconnect", client: "self" }, when: { after: "event" } },
  ];
  expect(await deleteLargeValues(faults)).toEqual({ fragments: 1, sizes: [] });
});

test("a requested progress notification is recorded for each watch that the stream had at the request", async () => {
  const [run] = await simulate({}, async ({ connect, sleep }) => {
    const { stream } = watchStream(connect());
    for (let count = 0; count < 2; count++) stream.write({ case: "createRequest", value: range });
    await sleep(1_000);
    stream.write({ case: "progressRequest", value: {} });
    stream.write({ case: "createRequest", value: range });
    await sleep(1_000);
  });
  const opened = run?.history.flatMap((event) => (event.type === "watchOpen" ? event.watch : []));
  const notified = run?.history.flatMap((event) => (event.type === "watchReply" && event.progress ? event.watch : []));
  expect(notified).toEqual(opened?.slice(0, 2));
});
