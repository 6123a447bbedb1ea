/*
 * The thread behind `check-history.ts`.
 */
import { checkRun } from "../../../scenarios/check/check-run.ts";
import { serveWithHistory } from "./history-thread.ts";

await serveWithHistory(checkRun);
