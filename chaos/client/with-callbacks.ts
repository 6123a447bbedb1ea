/*
 * Gives a client the interface that the pure code of `scenarios/run` calls.
 */
import type { Cancel, MemberClient } from "../../scenarios/run/clients/member-client.ts";
import type { EtcdClient, Pending } from "./client.ts";

/** @param broken receives the error of a call that failed without a result */
export function withCallbacks(client: EtcdClient, broken: (error: unknown) => void): MemberClient {
  const follow = <Result>({ result, cancel }: Pending<Result>, done: (result: Result) => void): Cancel => {
    result.then(done, broken);
    return cancel;
  };
  return {
    call: (request, metadata, done) => follow(client.call(request, metadata), done),
    keepAlive: (leaseId, metadata, done) => follow(client.keepAlive(leaseId, metadata), done),
    watch: (handlers, metadata) => client.watch(handlers, metadata),
  };
}
