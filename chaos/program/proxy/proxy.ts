/*
 * The recording proxy of one process under test: one endpoint for each member. Lists of members get the proxy's URLs,
 * because a client that refreshes its endpoints would otherwise leave the proxy.
 */
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { unaryCalls } from "../../../core/wire/calls.ts";
import { MemberListResponseSchema } from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import type { Transport } from "../../../scenarios/program/transport.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import { ProxyEndpoint } from "./proxy-endpoint.ts";

export interface ProxyOptions {
  readonly transport: Transport;
  readonly members: readonly string[];
  /** The members' own client URLs. */
  readonly memberUrls: readonly string[];
  /** Given: the endpoints speak TLS. */
  readonly certificates: Certificates | undefined;
  /** Whether nothing of that member reaches the process now. */
  readonly isSilent: (member: number) => boolean;
}

export interface RecordingProxy {
  /** In the order of the members. */
  readonly urls: readonly string[];
  close(): Promise<void>;
}

export async function openProxy(options: ProxyOptions): Promise<RecordingProxy> {
  const { transport, members, memberUrls, certificates, isSilent } = options;
  const urls: string[] = [];
  const listWithOwnUrls = (bytes: Uint8Array): Uint8Array => {
    const list = fromBinary(MemberListResponseSchema, bytes);
    for (const member of list.members) member.clientURLs = urls.filter((_url, at) => members[at] === member.name);
    return toBinary(MemberListResponseSchema, list);
  };
  const withOwnUrls = (text: string): string =>
    text.replace(/http:\/\/[\d.]+:\d+/g, (url) => urls[memberUrls.indexOf(url)] ?? url);
  const served: Transport = (head, listener) =>
    head.path === unaryCalls.memberList.path
      ? transport(head, { ...listener, message: (bytes, taken) => listener.message(listWithOwnUrls(bytes), taken) })
      : transport(head, listener);
  const endpoints = memberUrls.map(
    (memberUrl, member) =>
      new ProxyEndpoint({
        transport: served,
        member,
        memberUrl,
        certificates,
        withOwnUrls,
        isSilent: () => isSilent(member),
      }),
  );
  const close = async (): Promise<void> => void (await Promise.all(endpoints.map((endpoint) => endpoint.close())));
  try {
    for (const endpoint of endpoints) urls.push(await endpoint.listen());
  } catch (error) {
    await close();
    throw error;
  }
  return { urls, close };
}
