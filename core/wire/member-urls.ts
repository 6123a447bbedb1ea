/*
 * Changes the client URLs in an encoded list of members, and leaves its other fields as they are.
 */
import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { MemberListResponseSchema } from "./gen/etcdserverpb/rpc_pb.ts";

export function withClientUrls(response: Uint8Array, urlsOf: (name: string) => string[]): Uint8Array {
  const list = fromBinary(MemberListResponseSchema, response);
  for (const member of list.members) member.clientURLs = urlsOf(member.name);
  return toBinary(MemberListResponseSchema, list);
}
