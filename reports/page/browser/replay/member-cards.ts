/*
 * One card for each member at the current event of a replay.
 */
import { roleText } from "../../../../scenarios/history/beliefs.ts";
import type { Fact, MemberSnapshot } from "../../../../scenarios/history/trace.ts";
import { type Child, element, type Markup } from "../../../host/markup.ts";
import type { RunEvent } from "../../diagram/events.ts";

const messagesShownMax = 5;
const progressTexts = { applied: "applied", committed: "committed", appended: "not committed" } as const;

/** @param isActive the current event happens at this member */
export function memberCard(member: MemberSnapshot, inFlight: readonly RunEvent[], isActive: boolean): Markup {
  const { name, role, facts, log, keys, durable } = member;
  const incoming = inFlight.filter(({ to }) => to === name).map(({ lane, label = "" }): Fact => [lane, label]);
  const more = incoming.length - messagesShownMax;
  const entries = log.map(({ term, index, text, progress }) =>
    element("li", { class: progress, title: `${text}: ${progressTexts[progress]}` }, `${term}/${index}`),
  );
  const last = log.at(-1);
  return element(
    "article",
    { class: `card${isActive ? " active" : ""}`, "data-member": name },
    element("h3", {}, name, element("span", { class: `role ${role}` }, roleText({ role, term: 0 }))),
    factList(facts, "inline"),
    role !== "down" &&
      part("Log", last && [element("ol", { class: "log" }, entries), element("p", {}, `last: ${last.text}`)]),
    keys !== undefined && part("Keys", factList(keys)),
    part(
      "On its way here",
      factList(more > 0 ? [...incoming.slice(0, messagesShownMax), ["…", `${more} more`]] : incoming),
    ),
    part("Durable on disk", factList(durable, "inline")),
  );
}

export const logLegend = (): Markup =>
  element(
    "ol",
    { class: "log key", "aria-label": "marks of log entries" },
    Object.entries(progressTexts).map(([progress, text]) => element("li", { class: progress }, text)),
  );

const part = (title: string, content: Child): Child => [
  element("h4", {}, title),
  content || element("p", { class: "quiet" }, "nothing"),
];

const factList = (facts: readonly Fact[], look?: "inline"): Child =>
  facts.length > 0 &&
  element(
    "dl",
    { class: look },
    facts.map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value))),
  );
