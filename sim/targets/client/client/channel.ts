/*
 * A channel for @grpc/grpc-js whose calls go through a transport. A client takes it through the public option
 * `channelFactoryOverride`, so the client's own interceptors, serializers and retries stay in use.
 */
import { createRequire } from "node:module";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import { GrpcCall } from "./grpc-call.ts";

/** Options for `new Etcd3(…)`. Any other client of @grpc/grpc-js takes one of `hosts`, and `grpcOptions`. */
export interface ClientOptions {
  readonly hosts: [string, ...string[]];
  readonly grpcOptions: object;
}

export interface ChannelClient {
  /** Position among the clients of the run, from 1. */
  readonly number: number;
  readonly members: readonly string[];
  /** @throws Error when the run has ended */
  readonly transport: () => Transport;
}

/** grpc-js's connectivity states. */
const [ready, shutdown] = [2, 4];
/** The newest client with each address. */
const clientsByAddress = new Map<string, ChannelClient>();

export function clientOptionsOf(client: ChannelClient): ClientOptions {
  const [first = "", ...others] = client.members.map((name) => `${name}.client-${client.number}.invalid:2379`);
  for (const address of [first, ...others]) clientsByAddress.set(address, client);
  const channelFactoryOverride = (address: string): object => channelOf(client, address);
  return { hosts: [first, ...others], grpcOptions: { channelFactoryOverride } };
}

function channelOf(client: ChannelClient, address: string): object {
  const member = client.members.indexOf(address.replace(/^.*\/|[.:][^/]*$/g, ""));
  if (member < 0) throw new Error(`no member has the address ${address}; use the hosts that connect() returns`);
  let isClosed = false;
  return {
    close: () => {
      isClosed = true;
    },
    getTarget: () => address,
    getConnectivityState: () => (isClosed ? shutdown : ready),
    watchConnectivityState: () => {},
    getChannelzRef: () => ({ kind: "channel", id: 0, name: address }),
    createCall: (path: string, deadline: Date | number): GrpcCall => {
      const transport = client.transport();
      if (isClosed) throw new Error("Channel has been shut down");
      return new GrpcCall({ transport, member, path, address, deadlineMs: Number(deadline) });
    },
  };
}

const redirected = new WeakSet<object>();

/**
 * Makes the loaded copies of grpc-js use these channels for the hosts of `connect()`, also without `grpcOptions`: etcd3
 * omits them when it logs in. Other addresses are not affected. The change stays after the run, so that a late login
 * gets a clear error and does not look up the host.
 */
export function redirectGrpcChannels(): void {
  for (const [path, module] of Object.entries(createRequire(import.meta.url).cache)) {
    if (!/grpc-js[\\/]build[\\/]src[\\/]channel\.js$/.test(path)) continue;
    if (!module || redirected.has(module)) continue;
    // Jest also lists modules without exports.
    const channelClass: unknown = module.exports?.ChannelImplementation;
    if (typeof channelClass !== "function") continue;
    redirected.add(module);
    module.exports.ChannelImplementation = new Proxy(channelClass, {
      construct(target, parameters: unknown[], newTarget) {
        const address = String(parameters[0]);
        const client = clientsByAddress.get(address);
        return client === undefined ? Reflect.construct(target, parameters, newTarget) : channelOf(client, address);
      },
    });
  }
}
