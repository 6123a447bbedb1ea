/*
 * Requests to a cluster that may be electing a leader.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { EtcdClient } from "../../../chaos/client/client.ts";
import type { Request } from "../../../core/index.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

/**
 * Waits until the member serves, and returns its reply. A request that is lost with a connection or with a leader is sent
 * again, so it must be one that can be repeated.
 *
 * @throws Error for any other refusal
 */
export async function replyOf(client: EtcdClient | undefined, request: Request) {
  for (const endMs = performance.now() + waitMsMax; ; await pause(100)) {
    const result = await client?.call(request, { timeoutMs: waitMsMax }).result;
    if (result?.type === "reply") return result.reply;
    const isLost = result !== undefined && (result.type !== "status" || result.code === "UNAVAILABLE");
    if (!isLost || performance.now() > endMs) throw new Error(`${request.type}: ${JSON.stringify(result)}`);
  }
}
