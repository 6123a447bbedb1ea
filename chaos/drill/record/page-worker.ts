/*
 * The thread that explains a run and writes its page. For a long history this takes seconds, during which the other
 * clusters of a search must be driven.
 */

import { explainedSummaryOf, RunDirectory } from "../../../reports/files/run-directory.ts";
import type { RunResult } from "../../../scenarios/verdict/run-result.ts";
import { serveWithHistory } from "../observe/history-thread.ts";
import { maskedFor } from "./masked-run.ts";

/** @param directory undefined: nothing is written */
const explain = (history: RunResult["history"], rest: Omit<RunResult, "history">, directory: string | undefined) =>
  directory === undefined
    ? explainedSummaryOf({ ...rest, history: maskedFor(rest.plan, history) })
    : new RunDirectory(directory).writeVerdict({ ...rest, history: maskedFor(rest.plan, history) });
export type Explain = typeof explain;

await serveWithHistory(explain);
