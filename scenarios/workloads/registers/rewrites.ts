/*
 * The calls that show whether a key can be written, compared and set, and removed, whatever value it has.
 */
import type { Offer, Rewrite, RewriteCalls } from "../workload.ts";
import type { RegisterRequest } from "./calls.ts";

type Method = "read" | "write" | "compareAndSet" | "remove";

/** Returns nothing for a read. */
export function rewritesOf(request: RegisterRequest, { has }: Offer): Rewrite<Method>[] {
  function* write(key: string, value: string): RewriteCalls<Method> {
    yield { method: "write", args: [key, value] };
  }
  function* compareAndSet(key: string, value: string): RewriteCalls<Method> {
    const canRead = has.includes("read");
    const expected = canRead ? yield { method: "read", args: [key] } : undefined;
    yield { method: "compareAndSet", args: [key, expected, value], ...(canRead && { refusal: "stale" }) };
  }
  /** A delete may fail for a missing key, so it first creates the key. */
  function* remove(key: string, value: string): RewriteCalls<Method> {
    yield* (has.includes("write") ? write : compareAndSet)(key, value);
    yield { method: "remove", args: [key], refusal: false };
  }
  if (request.op === "txn") {
    const value = request.success.find((it) => it.op === "put")?.value;
    return request.compares.map(({ key }) => ({ name: "compareAndSet", key, value, ways: [compareAndSet] }));
  }
  if (request.op === "put") return [{ name: "write", key: request.key, value: request.value, ways: [write] }];
  return request.op === "deleteRange" ? [{ name: "remove", key: request.key, ways: [remove] }] : [];
}
