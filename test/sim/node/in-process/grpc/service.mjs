import grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";

export const { Registers } = grpc.loadPackageDefinition(loadSync(`${import.meta.dirname}/registers.proto`, { defaults: true }));
export const keepalive = { "grpc.keepalive_time_ms": 1_000, "grpc.keepalive_timeout_ms": 400, "grpc.keepalive_permit_without_calls": 1 };
const backoff = { "grpc.initial_reconnect_backoff_ms": 50, "grpc.max_reconnect_backoff_ms": 200 };
// Each client has a connection of its own.
export const clientOf = (address) =>
  new Registers(address, grpc.credentials.createInsecure(), { ...keepalive, ...backoff, "grpc.use_local_subchannel_pool": 1 });
export const within = (ms) => ({ deadline: Date.now() + ms });
