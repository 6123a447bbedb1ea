/*
 * Checks transactions against a level of isolation. Each anomaly is a proof, and a history holds only if an order of its
 * transactions explains it. The check looks for wrong reads, then for a cycle of the dependencies that the reads show,
 * and then searches for what the reads leave open.
 */
import { counted } from "../../../../core/text.ts";
import type { Judgement } from "../../workload.ts";
import { CycleSearch } from "./cycles.ts";
import { anomalyOfCycle, anomalyOfRead, type IsolationAnomaly, wordsOf } from "./explain.ts";
import {
  anomalies,
  type IsolationLevel,
  type IsolationRule,
  implies,
  type Level,
  levels,
  levelsBeside,
} from "./levels.ts";
import { searchOrder } from "./order-search.ts";
import { anomalyOfRefutation } from "./proof.ts";
import type { TransactionHistory } from "./table.ts";
import { Versions } from "./versions.ts";

const readsShownMax = 3;
/** The share of the steps for each search that cannot change a violation, or that can only shorten the way to an order. */
const sideShare = 1 / 8;

/** Reports only the anomalies of the weakest broken level, because they cause many of the others. */
export function checkIsolation(history: TransactionHistory, promised: IsolationLevel, stepsMax: number): Judgement {
  const check = new LevelCheck(history, levels[promised]);
  const { graph, judged, repeatedItem } = check.versions;
  const result = check.resultAt(promised, stepsMax);
  if (typeof result !== "string") {
    return { anomalies: weakestAnomalies(check, promised, result, stepsMax * sideShare), judged, detail: "" };
  }
  if (repeatedItem !== undefined) {
    const { name, written, key } = wordsOf(history);
    const detail = `${name(repeatedItem)} writes ${written(repeatedItem)} to ${key(repeatedItem)}, which has had that value before, so a read does not show its writer; give each write to a key its own value`;
    return { anomalies: [], judged, detail, isUndecided: true };
  }
  if (result === "undecided") {
    const detail = `the search for an order of ${graph.transactions} transactions reached its limit; it is shorter if each write has its own value, and follows a read of its key`;
    return { anomalies: [], judged, detail, isUndecided: true, isOutOfSteps: true };
  }
  return {
    anomalies: [],
    judged,
    detail: `${counted(graph.transactions, "transaction shows", "transactions show")} no anomaly that ${promised} forbids`,
  };
}

function weakestAnomalies(
  check: LevelCheck,
  promised: IsolationLevel,
  ofPromised: IsolationAnomaly[],
  stepsMax: number,
): IsolationAnomaly[] {
  const shown = levelsBeside(promised);
  let [broken, found] = [promised, ofPromised];
  let met: IsolationLevel | undefined;
  for (const level of shown.filter((it) => it !== promised && implies(promised, it))) {
    const result = check.resultAt(level, stepsMax);
    if (result === "meets") met = level;
    if (typeof result === "string") continue;
    [broken, found] = [level, result];
    break;
  }
  // A list that was left out may break the weaker levels too.
  if (check.versions.repeatedItem !== undefined) return found;
  const meets = shown.filter((level) => met !== undefined && implies(met, level));
  const breaks = shown.filter((level) => implies(level, broken));
  const summary = met ? `still meets ${met}` : broken === "read-committed" ? "meets no level" : `breaks ${broken}`;
  return found.map((it) => ({ ...it, text: `${it.text}. The history ${summary}`, levels: { meets, breaks } }));
}

/** Decides the promised level of one history, and the weaker ones. */
class LevelCheck {
  readonly versions: Versions;
  readonly #history: TransactionHistory;
  readonly #cycles: CycleSearch;

  constructor(history: TransactionHistory, promised: Level) {
    this.#history = history;
    this.versions = new Versions(history);
    const { graph } = this.versions;
    const orders = [promised.order, ...(this.#needsSearch(promised) ? this.#guidesOf(promised) : [])];
    if (orders.includes("real-time")) graph.linkByTime();
    if (orders.includes("session")) graph.linkBySession();
    this.#cycles = new CycleSearch(graph);
  }

  resultAt(name: IsolationLevel, stepsMax: number): "meets" | "undecided" | IsolationAnomaly[] {
    const [history, versions, level] = [this.#history, this.versions, levels[name]];
    const cycle = this.#cycles.find(level);
    const found = [...this.#wrongReadsAt(name), ...(cycle ? [anomalyOfCycle(history, cycle)] : [])];
    if (found.length > 0) return found;
    if (!this.#needsSearch(level)) return "meets";
    for (const order of this.#guidesOf(level)) {
      const stronger = { ...level, order };
      if (this.#cycles.has(stronger)) continue;
      if (searchOrder({ history, versions, level: stronger }, stepsMax * sideShare) === "found") return "meets";
    }
    const problem = { history, versions, level };
    const result = searchOrder(problem, stepsMax);
    if (result === "found") return "meets";
    return result === "undecided" ? result : [anomalyOfRefutation(problem, result)];
  }

  /** Otherwise each order that respects the graph explains the history. Lists hide only the order of unread appends. */
  #needsSearch({ isolation }: Level): boolean {
    if (isolation === "read-committed") return this.versions.hasAmbiguousReads;
    return "initial" in this.#history.data || isolation === "snapshot-isolation";
  }

  /** Most databases keep more of the order of their calls than they promise. That leaves a search far fewer choices. */
  #guidesOf({ order }: Level): readonly Level["order"][] {
    if (order === "real-time" || !("initial" in this.#history.data)) return [];
    return order === "session" ? ["real-time"] : ["real-time", "session"];
  }

  /** The first few of each rule that the level forbids. */
  #wrongReadsAt(level: IsolationLevel): IsolationAnomaly[] {
    const counts = new Map<IsolationRule, number>();
    return this.versions.wrongReads
      .filter(({ rule }) => implies(level, anomalies[rule][0]))
      .sort((a, b) => a.read - b.read)
      .filter(({ rule }) => (counts.set(rule, (counts.get(rule) ?? 0) + 1).get(rule) ?? 0) <= readsShownMax)
      .map((wrong) => anomalyOfRead(this.#history, this.versions, wrong));
  }
}
