/*
 * What the rules in this folder see. Each instance of a rule watches one process of one member, from its start.
 */
import { type BackendReader, type Bucket, emptyBytes, type MemberConfig } from "../../../../core/index.ts";
import type { SimBackend } from "../../backend/backend.ts";
import type { SimMember } from "../machine/host-world.ts";

export interface WatchedProcess {
  readonly name: string;
  readonly member: SimMember;
  readonly config: MemberConfig;
  readonly backend: BackendReader & Pick<SimBackend, "summaryOf" | "historyCounts">;
  /**
   * Reports a broken rule. The text continues the member's name.
   *
   * @param requestId the request that has broken it, if the step may have had other inputs too
   */
  fail(rule: string, text: string, requestId?: number): void;
}

/** The keys and values of a small bucket, in key order. */
export function entriesOf(backend: BackendReader, bucket: Bucket): (readonly [Uint8Array, Uint8Array])[] {
  const entries: (readonly [Uint8Array, Uint8Array])[] = [];
  backend.scan(bucket, { from: emptyBytes, to: undefined }, (key, value) => {
    entries.push([key, value]);
    return true;
  });
  return entries;
}
