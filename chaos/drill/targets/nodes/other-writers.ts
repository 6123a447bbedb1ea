/*
 * Finds the revisions that other clients wrote during a drill. The checks explain every revision, so without this list
 * they would report such a change as a violation.
 */
import { watchIdOf } from "../../../../core/index.ts";
import type { CheckResult } from "../../../../scenarios/check/verdict.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { KeyScope } from "./key-scope.ts";

const replayMs = 60_000;
const everything = Uint8Array.of(0);

export interface OtherWrites {
  /** Revisions that changed no key of the drill. As in its history, the drill begins at revision 1. */
  readonly revisions: readonly number[];
  /** Why the list may be incomplete. */
  readonly problem: string | undefined;
}

/** Replays all events up to that revision. */
export function findOtherWrites(client: EtcdClient, scope: KeyScope, lastRevision: number): Promise<OtherWrites> {
  if (lastRevision === scope.startRevision) return Promise.resolve({ revisions: [], problem: undefined });
  return new Promise((resolve) => {
    const [own, others] = [new Set<number>(), new Set<number>()];
    const finish = (problem: string | undefined): void => {
      stream.close();
      const mixed = [...others].find((revision) => own.has(revision));
      const intrusion = mixed && `another client changed keys of the drill at revision ${mixed}`;
      resolve({
        revisions: [...others].filter((revision) => !own.has(revision)),
        problem: problem ?? (intrusion || undefined),
      });
    };
    const unknown = (reason: string) => finish(`the drill cannot tell whether another client wrote (${reason})`);
    const stream = client.watch(
      {
        ended: unknown,
        reply({ events, canceled, cancelReason, compactRevision }) {
          for (const { keyValue } of events) {
            const isOwn = Buffer.from(keyValue.key).toString().startsWith(scope.prefix);
            (isOwn ? own : others).add(keyValue.modRevision - scope.startRevision + 1);
          }
          if (compactRevision > 0) finish("the store was compacted during the drill");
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

/** Makes the verdicts "unknown" that an unknown write of another client can explain. */
export function withoutOtherWriters(
  checks: readonly CheckResult[],
  finding: string | undefined,
): readonly CheckResult[] {
  return checks.map((check) => {
    if (finding === undefined || check.verdict === "holds" || independentChecks.has(check.name)) return check;
    const detail = `${finding}; this check needs to know all writes; ${check.detail}`;
    return { ...check, verdict: "unknown", detail };
  });
}
