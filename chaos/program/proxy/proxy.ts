/*
 * The recording proxy of one process under test: one endpoint for each member.
 */
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { MemberListResponseSchema } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Transport } from "../../../scenarios/program/transport.ts";
import { ProxyEndpoint } from "./proxy-endpoint.ts";

export interface RecordingProxy {
  /** In the order of the members. */
  readonly urls: readonly string[];
  close(): Promise<void>;
}

export async function openProxy(transport: Transport, members: readonly string[]): Promise<RecordingProxy> {
  const urls: string[] = [];
  // A client that refreshes its endpoints from the member list would otherwise leave the proxy.
  const withOwnUrls = (bytes: Uint8Array): Uint8Array => {
    const list = fromBinary(MemberListResponseSchema, bytes);
    for (const member of list.members) member.clientURLs = urls.filter((_url, at) => members[at] === member.name);
    return toBinary(MemberListResponseSchema, list);
  };
  const served: Transport = (head, listener) =>
    head.path === unaryCalls.memberList.path
      ? transport(head, { ...listener, message: (bytes, taken) => listener.message(withOwnUrls(bytes), taken) })
      : transport(head, listener);
  const endpoints = members.map((_name, member) => new ProxyEndpoint(served, member));
  const close = async (): Promise<void> => void (await Promise.all(endpoints.map((endpoint) => endpoint.close())));
  try {
    for (const endpoint of endpoints) urls.push(await endpoint.listen());
  } catch (error) {
    await close();
    throw error;
  }
  return { urls, close };
}
