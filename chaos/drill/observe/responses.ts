/*
 * Checks that each response of a member can be decoded, and ends once it has begun. A client records the outcome of a
 * broken response as unknown, and the other checks accept that. A mistake in framing or flow control would therefore
 * stay unnoticed.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type CheckResult, resultOf } from "../../../scenarios/check/verdict.ts";
import type { EtcdClient } from "../../client/client.ts";
import { LoadClient } from "../load/load-client.ts";

/** A response counts as stuck after this time without a new byte. */
export const responseSilenceMs = 5_000;
const askEveryMs = 20;

interface Members {
  readonly names: readonly string[];
  /** In the order of the names. */
  readonly clients: readonly EtcdClient[];
}

/**
 * Returns the check `responses`, or nothing if no response is wrong.
 *
 * @param waiting undefined: the members may be unable to finish their responses, because the run did not end in order
 */
export async function checkResponses(
  members: Members,
  waiting: { readonly signal: AbortSignal; readonly silenceMs: number } | undefined,
): Promise<CheckResult[]> {
  const stuck = waiting === undefined ? [] : await stuckResponses(members, waiting);
  const malformed = members.clients.flatMap((client, position) =>
    client.malformed === undefined ? [] : `at ${members.names[position]}, ${client.malformed}`,
  );
  const violations = [
    ...malformed.map((text) => ({ rule: "response-malformed", text, calls: [], watches: [] })),
    ...stuck.map((text) => ({ rule: "response-stuck", text, calls: [], watches: [] })),
  ];
  return violations.length === 0 ? [] : [resultOf("responses", violations, violations.length, "no response is wrong")];
}

/** Waits until all responses have ended or none grows any more, and describes those that remain. */
async function stuckResponses(
  { names, clients }: Members,
  { signal, silenceMs }: { readonly signal: AbortSignal; readonly silenceMs: number },
): Promise<string[]> {
  const describe = (): string[] =>
    clients.flatMap((client, position) =>
      (client instanceof LoadClient ? client.unfinishedResponseBytes : []).map(
        (bytes) => `${names[position]} sent ${bytes} bytes of a response, and then nothing for ${silenceMs} ms`,
      ),
    );
  let texts = describe();
  for (let sinceMs = performance.now(); texts.length > 0 && performance.now() < sinceMs + silenceMs;) {
    if (signal.aborted) return [];
    await pause(askEveryMs);
    const before = texts;
    texts = describe();
    if (texts.join() !== before.join()) sinceMs = performance.now();
  }
  return texts;
}
