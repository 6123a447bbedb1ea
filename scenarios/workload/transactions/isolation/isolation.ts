/*
 * Checks transactions against a level of isolation. Each anomaly is a proof. If reads show every append of a history of
 * lists, the check also finds each violation. Registers hide the order of their writes, so some may stay undetected.
 */
import type { Judgement } from "../../workload.ts";
import { type CycleClass, CycleSearch } from "./cycles.ts";
import { anomalyOfCycle, anomalyOfRead, type IsolationAnomaly } from "./explain.ts";
import { kinds } from "./graph.ts";
import { anomalies, type IsolationLevel, type IsolationRule, isolationLevels, rankOf } from "./levels.ts";
import type { TransactionHistory } from "./table.ts";
import { Versions } from "./versions.ts";

const forbiddenCycles: { readonly [Level in IsolationLevel]: CycleClass } = {
  "read-committed": { upTo: kinds.wr },
  "snapshot-isolation": { upTo: kinds.rw, withoutAdjacentRw: true },
  serializable: { upTo: kinds.rw },
  "strict-serializable": { upTo: kinds.rwByTime },
};

const readsShownMax = 3;

/** Reports only the anomalies of the weakest broken level, because they cause many of the others. */
export function checkIsolation(history: TransactionHistory, promised: IsolationLevel): Judgement {
  const versions = new Versions(history);
  const { graph, judged, repeatedWrite } = versions;
  if (promised === "strict-serializable") graph.linkByTime();
  const search = new CycleSearch(graph);
  const ofPromised = search.find(forbiddenCycles[promised]);
  for (const level of isolationLevels.slice(0, rankOf(promised) + 1)) {
    const cycle = ofPromised && level !== promised ? search.find(forbiddenCycles[level]) : ofPromised;
    const found = [...wrongReadsOf(history, versions, level), ...(cycle ? [anomalyOfCycle(history, cycle)] : [])];
    if (found.length > 0)
      return { anomalies: found.map((it) => withLevels(it, level, history, versions)), judged, detail: "" };
  }
  const detail = `${graph.transactions} transactions show no anomaly that ${promised} forbids`;
  if (repeatedWrite === undefined) return { anomalies: [], judged, detail };
  const { table } = history;
  const [name, key] = [history.nameOf(table.ownerOf(repeatedWrite)), history.keyText(table.keys[repeatedWrite] ?? 0)];
  const value = history.writtenText(table.valueAt(repeatedWrite));
  const problem = `${name} writes ${value} to ${key}, which has had that value before, so a read does not show its writer; give each write to a key its own value`;
  return { anomalies: [], judged, detail: problem, isUndecided: true };
}

/** The first few of each rule that this level is the first to forbid. */
function wrongReadsOf(history: TransactionHistory, versions: Versions, level: IsolationLevel): IsolationAnomaly[] {
  const counts = new Map<IsolationRule, number>();
  return versions.wrongReads
    .filter(({ rule }) => anomalies[rule][0] === level)
    .sort((a, b) => a.read - b.read)
    .filter(({ rule }) => (counts.set(rule, (counts.get(rule) ?? 0) + 1).get(rule) ?? 0) <= readsShownMax)
    .map((wrong) => anomalyOfRead(history, versions, wrong));
}

/** A key that was left out may break the weaker levels too. */
function withLevels(
  anomaly: IsolationAnomaly,
  broken: IsolationLevel,
  { data }: TransactionHistory,
  { repeatedWrite }: Versions,
): IsolationAnomaly {
  if (repeatedWrite !== undefined) return anomaly;
  const meets = isolationLevels.slice(0, rankOf(broken));
  const isPartial = "initial" in data;
  const levels =
    meets.length === 0 ? "meets no level" : `${isPartial ? "shows no anomaly of" : "still meets"} ${meets.at(-1)}`;
  return {
    ...anomaly,
    text: `${anomaly.text}. The history ${levels}`,
    levels: { meets, breaks: isolationLevels.slice(meets.length), ...(isPartial && { isPartial }) },
  };
}
