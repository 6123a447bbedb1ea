/*
 * The messages between the machines of a folder with their whole text, and the log lines that the run without faults lacks.
 */
import { printable } from "../../scenarios/history/logs/identity.ts";
import type { RunResult } from "../../scenarios/verdict/run-result.ts";
import { escapeHtml, htmlTable, secondsText } from "../host/html.ts";
import { quietNote } from "./notes.ts";

const lineLengthMax = 1_100;
const note =
  "These are the messages that most likely explain the failure, without heartbeats. The run without faults lacks the rows with a +. faultline replay --trace prints all messages.";

/** Empty if the trace has neither. */
export function messageSection({ trace, story }: Pick<RunResult, "trace" | "story">): string {
  if (trace === undefined && story?.some(({ kind }) => kind === "send"))
    return quietNote("This page lacks most messages and log lines. faultline replay RUN writes a page that has them.");
  const rows = (trace ?? [])
    .filter(({ kind, isLog, isExtra }) => (isLog ? isExtra : kind !== "send"))
    .map(({ atMs = 0, kind, lane, to, text, isExtra }) => [
      secondsText(atMs),
      isExtra ? '<b class="plus">+</b>' : "",
      escapeHtml(to === undefined ? `${lane} logs` : `${lane} → ${to}${kind === "lose" ? ", lost" : ""}`),
      escapeHtml(printable(text.replace(`${lane}→${to} `, "").slice(0, lineLengthMax))),
    ]);
  if (rows.length === 0) return "";
  const table = htmlTable({ at: "number", "": "name", machines: "name", text: "mono" }, rows);
  return `<h2 id="messages">Messages</h2>${quietNote(note)}<div class="messages">${table}</div>`;
}
