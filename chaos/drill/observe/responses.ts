/*
 * Checks that a member finishes each response that it has begun. A client that times out takes its call for lost, which no
 * other check objects to. A mistake in flow control would therefore stay unnoticed while other calls succeed.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type CheckResult, resultOf } from "../../../scenarios/check/verdict.ts";
import type { EtcdClient } from "../../client/client.ts";
import { LoadClient } from "../load/load-client.ts";

/** A response counts as stuck after this time without a new byte. */
export const responseSilenceMs = 5_000;
const askEveryMs = 20;

/**
 * Call this after everything is healed. Returns the check `responses`, or nothing if all of them end.
 *
 * @param members the client of each member
 */
export async function checkResponses(
  members: { readonly names: readonly string[]; readonly clients: readonly EtcdClient[] },
  signal: AbortSignal,
  silenceMs = responseSilenceMs,
): Promise<CheckResult[]> {
  const describe = (): string[] =>
    members.clients.flatMap((client, position) =>
      (client instanceof LoadClient ? client.unfinishedResponseBytes : []).map(
        (bytes) => `${members.names[position]} sent ${bytes} bytes of a response, and then nothing for ${silenceMs} ms`,
      ),
    );
  let texts = describe();
  for (let sinceMs = performance.now(); texts.length > 0 && performance.now() < sinceMs + silenceMs; ) {
    if (signal.aborted) return [];
    await pause(askEveryMs);
    const before = texts;
    texts = describe();
    if (texts.join() !== before.join()) sinceMs = performance.now();
  }
  const violations = texts.map((text) => ({ rule: "response-stuck", text, calls: [], watches: [] }));
  return texts.length === 0 ? [] : [resultOf("responses", violations, texts.length, "every response ended")];
}
