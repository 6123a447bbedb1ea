/*
 * Draws a cycle of transactions: each as a box with its steps, one below the other, and the reason beside each arrow. The
 * last arrow returns to the first box. It is HTML, so that long reasons wrap on a narrow screen.
 */
import { counted } from "../../../core/text.ts";
import type { Violation } from "../../../scenarios/check/verdict.ts";
import { element, type Markup } from "../../host/markup.ts";

const meanings: { readonly [kind: string]: string } = {
  ww: "write, then write",
  wr: "write, then read",
  rw: "read, then write",
};

/** A longer cycle or transaction shows only its beginning and its end. */
const shownMax = 12;

function withoutMiddle<Item, Shown>(
  items: readonly Item[],
  show: (item: Item) => Shown,
  gapOf: (count: number) => Shown,
): Shown[] {
  if (items.length <= shownMax + 1) return items.map(show);
  return [
    ...items.slice(0, shownMax / 2).map(show),
    gapOf(items.length - shownMax),
    ...items.slice(-shownMax / 2).map(show),
  ];
}

/** Returns undefined for a violation that is not about isolation, and has no argument. */
export function cyclePicture({
  cycle = [],
  argument,
  levels,
}: Pick<Violation, "cycle" | "argument" | "levels">): Markup | undefined {
  if (cycle.length === 0 && levels === undefined && argument === undefined) return undefined;
  const steps = withoutMiddle(
    cycle,
    ({ call, name, lines, kind, reason }) =>
      element(
        "li",
        {},
        element(
          "div",
          { class: "transaction" },
          element("a", { href: `#call-${call}`, "data-follow": "" }, name),
          element("code", {}, withoutMiddle(lines, String, (count) => `… ${counted(count, "more step")}`).join("\n")),
        ),
        element("p", {}, element("b", { title: meanings[kind] }, kind), reason),
      ),
    (count) => element("li", {}, element("p", {}, `… ${counted(count, "more transaction")}, which --json lists`)),
  );
  const words = levels && [
    levels.meets.map((level) => element("span", { class: "word holds" }, `✓ ${level}`)),
    levels.breaks.map((level) => element("span", { class: "word violated" }, `✗ ${level}`)),
  ];
  return element(
    "div",
    { class: "cycle" },
    words &&
      element(
        "p",
        { class: "levels" },
        levels?.isPartial ? "As far as its reads show, this history meets" : "This history meets",
        words,
      ),
    steps.length > 0 && [
      element("h2", {}, "Each transaction must precede the next, so no order exists"),
      element("ol", {}, steps),
    ],
    argument && [
      element("h2", {}, "How the order of the writes follows from the reads"),
      element("code", {}, argument.join("\n")),
    ],
  );
}

/** Borders make the lines: down the left of each reason, and from the last one around to the first box. */
export const cycleStyle = `
.cycle { margin: 12px 0 20px; } .cycle h2 { font-size: 14px; margin: 10px 0; } .levels { display: flex; flex-wrap: wrap; gap: 2px 14px; }
.cycle ol { position: relative; list-style: none; margin: 0; padding: 0 0 0 36px; }
.cycle .transaction { display: inline-flex; gap: 14px; box-sizing: border-box; max-width: 100%; padding: 6px 12px; border: 1px solid var(--evidence); border-radius: 6px; background: var(--wash); }
.cycle .transaction a { white-space: nowrap; } .cycle code { white-space: pre-wrap; overflow-wrap: anywhere; background: none; padding: 0; }
.cycle li p { position: relative; margin: 0 0 0 32px; padding: 14px; border-left: 2px solid var(--evidence); overflow-wrap: anywhere; }
.cycle li b { margin-right: 10px; color: var(--evidence); }
.cycle li:not(:last-child) p::after, .cycle ol::after { content: ""; position: absolute; border: 6px solid transparent; }
.cycle li:not(:last-child) p::after { left: -7px; bottom: -6px; border-top: 10px solid var(--evidence); }
.cycle ol::before { content: ""; position: absolute; inset: 16px auto 0 8px; width: 60px; border: 2px solid var(--evidence); border-right: 0; border-radius: 8px 0 0 8px; z-index: -1; }
.cycle ol::after { top: 11px; left: 26px; border-left: 10px solid var(--evidence); }`;
