/*
 * The request that needs the least from a member of etcd.
 */
import type { MemberId } from "../../../../core/index.ts";
import { unaryCalls } from "../../../../core/wire/calls.ts";
import type { CallSettings, EtcdClient, Pending } from "../../../client/client.ts";

const refusal = /^(?:etcdserver|auth): /;

/** Whether the member answers. A login needs a quorum, so the request has no token, and a refusal by etcd is an answer. */
export function askStatus(client: Pick<EtcdClient, "callBytes">, settings: CallSettings = {}): Pending<boolean> {
  const { result, cancel } = client.callBytes(unaryCalls.status.path, new Uint8Array(), settings);
  return {
    result: result.then((it) => it.type === "bytes" || (it.type === "status" && refusal.test(it.text))),
    cancel,
  };
}

/** As `askStatus`, at an address that may lead to another member. A refusal does not name its member. */
export function askMember(client: EtcdClient, memberId: MemberId): Pending<boolean> {
  const { result, cancel } = client.call({ type: "status" });
  return {
    result: result.then((it) =>
      it.type === "reply" ? it.reply.header.memberId === memberId : it.type === "status" && refusal.test(it.text),
    ),
    cancel,
  };
}
