/*
 * Turns a checked history into a failed run of a campaign.
 */
import { expect } from "vitest";
import type { ListedRun } from "../../../reports/explain/campaign/causes.ts";
import { focusedOn, shrunkEvidenceOf } from "../../../scenarios/verdict/signature/signatures.ts";
import type { CheckedRun } from "../../../scenarios/verdict/signature/store-findings.ts";

interface Listing {
  readonly shrunk?: CheckedRun;
  /** The check whose cause comes first. */
  readonly first?: string;
  /** Replaces the mechanism of each cause. */
  readonly mechanism?: string | undefined;
}

const origin = { scenario: "s", seed: 1, world: "sim", target: "./s.ts", wallMs: 1, operations: 2, tool: "1" } as const;

export function listedRun(run: CheckedRun, { shrunk, first = "", mechanism }: Listing = {}): ListedRun {
  const focused = (it: CheckedRun) => focusedOn(it, (cause) => (cause.startsWith(first) ? 0 : 1));
  const found = focused(run) ?? expect.unreachable();
  const causes = found.causes.map((it) => ({ ...it, ...(mechanism && { mechanism }) }));
  const shrinking = shrunk && { parts: 5, partsBefore: 900, ...shrunkEvidenceOf({ found, shrunk: focused(shrunk) }) };
  return {
    summary: { ...origin, verdict: "violated", checks: found.checks, causes, ...(shrinking && { shrinking }) },
    directory: undefined,
  };
}
