/*
 * The request that needs the least from a member of etcd.
 */
import { unaryCalls } from "../../../../../core/wire/calls.ts";
import type { CallSettings, EtcdClient, Pending } from "../../../../client/client.ts";

/** Whether the member answers. A login needs a quorum, so the request has no token, and a refusal by etcd is an answer. */
export function askStatus(client: Pick<EtcdClient, "callBytes">, settings: CallSettings = {}): Pending<boolean> {
  const { result, cancel } = client.callBytes(unaryCalls.status.path, new Uint8Array(), settings);
  return {
    result: result.then(
      (it) => it.type === "bytes" || (it.type === "status" && /^(?:etcdserver|auth): /.test(it.text)),
    ),
    cancel,
  };
}
