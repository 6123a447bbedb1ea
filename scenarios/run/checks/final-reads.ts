/*
 * The check `final-reads`. scenarios/run/session/final.ts makes the reads, and repeats each until its time limit.
 */
import type { HistoryEvent } from "../../history/history.ts";
import { conclusionOf, notTested } from "./conclusion.ts";
import type { NodeCheck } from "./row.ts";

/** It needs only the clients, so each world has it. */
export const finalReads: NodeCheck<never> = {
  name: "final-reads",
  meaning: "Every node answers after all faults have ended.",
  needs: [],
  findsHangs: true,
  begin: ({ names }) => ({
    conclude({ history, outcome }) {
      if (outcome === undefined) return notTested("the run ended before its final reads");
      const first = history.findIndex((event) => event.type === "phase" && event.phase === "final");
      const conclusion = conclusionOf({
        violations: outcome.missing,
        judged: history.slice(first).filter(({ type }) => type === "call").length,
        evidence: evidenceOf(history.slice(first), names),
        lack: "there was nothing to read, or no node to ask",
      });
      return { ...conclusion, gaps: outcome.untested ?? [] };
    },
  }),
};

/** The reads leave out a node that has crashed or was removed, and the followers of a store that reads at its leader. */
function evidenceOf(events: readonly HistoryEvent[], names: readonly string[]): string {
  const answered = new Set(events.flatMap((it) => (it.type === "return" && it.outcome === "ok" ? it.id : [])));
  const nodes = new Set(events.flatMap((it) => (it.type === "call" && answered.has(it.id) ? it.member : [])));
  const others = names.filter((name) => !nodes.has(name));
  if (others.length === 0) return "every member answered the final reads";
  return `${[...nodes].join(", ") || "no member"} answered the final reads, which left out ${others.join(", ")}`;
}
