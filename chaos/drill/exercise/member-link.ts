/*
 * The connections of the exercises to a real member: a gRPC library and Node's HTTP clients.
 */

import type { Source } from "../../../scenarios/run/work.ts";
import type { GrpcRequest, MemberLink } from "../../../scenarios/targets/etcd/exercise/story/exercised-cluster.ts";
import { EtcdClient } from "../../client/client.ts";
import { AdminClient } from "../../cluster/admin-client.ts";
import type { Certificates } from "../../cluster/certificates.ts";
import type { MemberAddresses } from "../../cluster/member-flags.ts";
import { workOf } from "../load/work-promises.ts";
import { HttpClient } from "./http-client.ts";

export function linkTo(
  { name, clientUrl }: Pick<MemberAddresses, "name" | "clientUrl">,
  files: Certificates | undefined,
): MemberLink {
  const grpc = new EtcdClient(new AdminClient(files ?? {}).clientOptionsOf(clientUrl));
  const http = new HttpClient(clientUrl, files);
  return {
    name,
    grpc: (request) => sourceOf((signal) => responsesTo(request, grpc, signal)),
    http: (request) => sourceOf((signal) => http.send({ ...request, signal })),
    close() {
      grpc.close();
      http.close();
    },
  };
}

function sourceOf<Item>(open: (signal: AbortSignal) => AsyncGenerator<Item, undefined>): Source<Item> {
  const closing = new AbortController();
  const items = open(closing.signal);
  let isWaiting = false;
  const next = async (): Promise<Item | undefined> => {
    isWaiting = true;
    const { value } = await items.next();
    isWaiting = false;
    return value;
  };
  return {
    next: () => workOf(next),
    close() {
      // A generator returns only after its wait.
      if (isWaiting) closing.abort();
      void items.return(undefined);
    },
  };
}

async function* responsesTo(
  { path, messages, staysOpen, metadata }: GrpcRequest,
  client: EtcdClient,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, undefined> {
  const call = client.open(path, metadata);
  // The loop below reports errors. The library emits one more after `cancel`.
  call.on("error", () => undefined);
  signal.addEventListener("abort", () => call.cancel());
  try {
    for (const message of messages) call.write(Buffer.from(message));
    if (!staysOpen) call.end();
    for await (const bytes of call) yield bytes;
  } catch (error) {
    throw error instanceof Error && "details" in error ? new Error(String(error.details)) : error;
  } finally {
    call.cancel();
  }
}
