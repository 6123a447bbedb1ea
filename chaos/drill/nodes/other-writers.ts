/*
 * Finds out whether another client changed the store during a drill. The checks explain every revision by a call of the
 * drill, so they would report such a change as a violation.
 */
import { watchIdOf } from "../../../core/index.ts";
import type { CheckResult } from "../../../scenarios/check/verdict.ts";
import type { EtcdClient } from "../../client/client.ts";
import type { KeyScope } from "./key-scope.ts";

const replayMs = 60_000;
const everything = Uint8Array.of(0);

/** Replays all events up to that revision. @returns what happened; undefined if only the drill wrote */
export function findOtherWriter(
  client: EtcdClient,
  scope: KeyScope,
  lastRevision: number,
): Promise<string | undefined> {
  if (lastRevision === scope.startRevision) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const finish = (finding: string | undefined): void => {
      stream.close();
      resolve(finding);
    };
    const unknown = (reason: string) => finish(`the drill cannot tell whether another client wrote (${reason})`);
    const stream = client.watch(
      {
        ended: unknown,
        reply({ events, canceled, cancelReason, compactRevision }) {
          const keys = events.map(({ keyValue }) => Buffer.from(keyValue.key).toString());
          const foreign = keys.find((key) => !key.startsWith(scope.prefix));
          if (foreign !== undefined) finish(`another client changed ${JSON.stringify(foreign)} during the drill`);
          else if (compactRevision > 0) finish("the store was compacted during the drill");
          else if (canceled) unknown(cancelReason);
          else if (events.some(({ keyValue }) => keyValue.modRevision >= lastRevision)) finish(undefined);
          else stream.taken();
        },
      },
      { timeoutMs: replayMs },
    );
    const plain = { progressNotify: false, noPut: false, noDelete: false, prevKv: false, fragment: false };
    const range = { key: everything, rangeEnd: everything, startRevision: scope.startRevision + 1 };
    stream.request({ type: "watchCreate", watchId: watchIdOf(0n), ...range, ...plain });
  });
}

/** Checks that do not depend on who made a revision. */
const independentChecks: ReadonlySet<string> = new Set(["progress", "replicas"]);

export function withoutOtherWriters(
  checks: readonly CheckResult[],
  finding: string | undefined,
): readonly CheckResult[] {
  return checks.map((check) => {
    if (finding === undefined || check.verdict === "holds" || independentChecks.has(check.name)) return check;
    const detail = `${finding}; this check needs the drill to be the only writer; ${check.detail}`;
    return { ...check, verdict: "unknown", detail };
  });
}
