/*
 * The function `checkHistory` of the library, which can also write the page of a history.
 */

import { name, requireShape } from "../../../scenarios/shape.ts";
import { replaceTextFile, requireOutputFile } from "../../host/output.ts";
import { maskError, masked } from "../../host/secrets.ts";
import * as checking from "./check-history.ts";
import { pageOfHistory } from "./history-page.ts";

/** The second argument of `checkHistory`. */
export interface CheckOptions<State = unknown> extends checking.CheckOptions<State> {
  /** The path of a page with the picture and the timeline of the history. Default: no page is written. */
  readonly report?: string | undefined;
}

/**
 * Decides whether a history is linearizable, and keeps etcd's other guarantees or fits your model. The verdict is equal on
 * every machine.
 *
 * @param input the result of `readHistory`, events in the order in which they happened, or the calls of a model
 * @throws Error for a malformed event; its "line" is the position in the list, from 1
 */
export function checkHistory<State>(
  input: checking.HistoryInput,
  options: CheckOptions<State> = {},
): checking.HistoryVerdict {
  try {
    return masked(checkAndWrite(input, options));
  } catch (error) {
    throw maskError(error);
  }
}

function checkAndWrite<State>(input: checking.HistoryInput, options: CheckOptions<State>): checking.HistoryVerdict {
  const { report } = options;
  if (report === undefined) return checking.checkHistory(input, options);
  requireShape(name, report, "report");
  const history = checking.historyOfInput(input);
  requireOutputFile("report", report, [history.name]);
  const verdict = checking.checkHistory(history, options);
  const argv = [history === input ? history.name : "HISTORY", ...(options.model ? ["--model", "MODEL"] : [])];
  replaceTextFile(report, pageOfHistory(history, verdict, argv));
  return verdict;
}
