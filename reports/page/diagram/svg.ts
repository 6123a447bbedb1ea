/*
 * Draws a diagram as SVG. Time runs downwards, one row for each event, so that every arrow has room for its label. The
 * style sheet gives the colours; shapes and words carry the same information without them. Attributes give a plainer look,
 * for servers that forbid style sheets, as Jenkins does. The style sheet overrides them.
 */
import { type Child, element, type Markup } from "../../host/markup.ts";
import type { Diagram, Lane, Row, Surroundings } from "./diagram.ts";
import { Grid, linePx, scales, type TextBlock, timeGapPx } from "./grid.ts";
import { addressAttributes } from "./row-address.ts";

const headPx = 30;
const gapPx = 5;

const plain = {
  diagram: { "font-family": "sans-serif", "font-size": 11, "text-anchor": "middle" },
  lane: { stroke: "#ccc" },
  arrow: { fill: "none", stroke: "#555" },
  box: { fill: "#f5f7f9", stroke: "#ccc" },
  white: { fill: "#fff" },
  unseen: { fill: "none" },
  evidence: { fill: "#c74300", opacity: 0.1 },
  failure: { fill: "#b93c00" },
} as const;

/** A row with its place: `y` is the height of its arrow or mark. */
interface PlacedRow {
  readonly row: Row;
  readonly label: TextBlock;
  readonly top: number;
  readonly y: number;
  readonly bottom: number;
}

/** The height of {@link diagramSvg}. */
export const heightOf = (diagram: Diagram, widthPx: number): number => layoutOf(diagram, widthPx).height;

interface SvgOptions {
  readonly widthPx: number;
  /** Index of the event to mark as the reader's position. */
  readonly current?: number;
  /** Only a style sheet can show it. */
  readonly isHidden?: boolean;
}

export function diagramSvg(diagram: Diagram, { widthPx, current, isHidden }: SvgOptions): Markup {
  const { grid, placed, failure, lanesEnd, summaries, height } = layoutOf(diagram, widthPx);
  const look = `diagram ${grid.isNarrow ? "narrow" : "wide"}`;
  return element(
    "svg",
    {
      ...plain.diagram,
      class: look,
      width: widthPx,
      display: isHidden ? "none" : undefined,
      viewBox: `0 0 ${widthPx} ${height}`,
      role: "group",
      "aria-label": "Space-time diagram",
    },
    diagram.lanes.map(({ name }) => laneLine(name, grid, placed, lanesEnd)),
    diagram.lanes.map((lane) => laneHead(lane, grid)),
    placed.map((one, position) => delayLine(one, placed[position - one.row.rowsInFlight], grid)),
    placed.map((one, position) => rowGroup(one, placed[position - 1], grid, one.row.index === current)),
    failure?.markup,
    summaries.map((block) => textOf(block, lanesEnd + 3, "summary")),
  );
}

function layoutOf(diagram: Diagram, widthPx: number) {
  const times = diagram.rows.map(({ when }) => when);
  const grid = new Grid(diagram.lanes, widthPx, times);
  const placed = placeRows(diagram.rows, grid);
  const rowsEnd = (placed.at(-1)?.bottom ?? headPx) + 6;
  const failure = diagram.failure && failureBox(diagram.failure, grid, rowsEnd);
  const lanesEnd = failure?.bottom ?? rowsEnd;
  const summaries = diagram.lanes.map(({ name, summary }) => grid.summary(name, summary));
  const height = lanesEnd + 8 + linePx * Math.max(0, ...summaries.map(({ lines }) => lines.length));
  return { grid, placed, failure, lanesEnd, summaries, height };
}

function placeRows(rows: readonly Row[], grid: Grid): PlacedRow[] {
  let bottom = headPx;
  return rows.map((row, position) => {
    const { lane, to, label = row.event.text, kind, isOfUser } = row.event;
    const lanes = kind === "fault" || lane === "" ? [] : [lane, to ?? lane];
    const scale = kind === "fault" ? scales.bold : scales.plain;
    const linesMax = row.isEvidence || grid.isNarrow ? 3 : 2;
    const whole =
      isOfUser && to !== undefined
        ? grid.label(label, lane, to, linesMax)
        : grid.block(row.event.isExtra ? `⊕ ${label}` : label, lanes, linesMax, scale);
    const block = sharesLabel(row, rows[position - 1]) ? { ...whole, lines: [] } : whole;
    const top = bottom + (row.followsGap ? gapPx : 0);
    const textPx = block.lines.length * linePx;
    bottom = top + textPx + 8;
    return { row, label: block, top, y: to === undefined ? (top + bottom) / 2 : top + textPx + 3, bottom };
  });
}

/** The copy of a message to a further node stands directly below the first one, without a label of its own. */
function sharesLabel({ event, when, stepNumber }: Row, above: Row | undefined): boolean {
  if (!event.isOfUser || stepNumber !== undefined || above?.when !== when || above.event.to === event.to) return false;
  return (["lane", "kind", "label"] as const).every((field) => above.event[field] === event[field]);
}

function laneHead({ name, title = name, isMember }: Lane, grid: Grid): Child {
  const block = grid.column(name, [title], scales.name * (isMember ? scales.bold : scales.plain));
  return textOf(block, headPx - 5 - block.lines.length * linePx, isMember ? "name member" : "name");
}

/** A thin line, a band for each role, and a shade while a fault lasts. */
function laneLine(name: string, grid: Grid, placed: readonly PlacedRow[], end: number): Child {
  const x = grid.xOf(name);
  const changes: (readonly [y: number, Surroundings])[] = placed.flatMap(({ row, top, y }, position) => [
    [position === 0 ? headPx - 2 : top, row.before] as const,
    [y, row.after] as const,
  ]);
  const bands = (classOf: (surroundings: Surroundings) => string | undefined): Child => {
    const spans = changes.map(([y, surroundings]) => ({ y, look: classOf(surroundings) }));
    const starts = spans.filter(({ look }, position) => position === 0 || look !== spans[position - 1]?.look);
    return starts.map(
      ({ y, look }, position) =>
        look !== undefined && element("path", { class: look, d: `M${x} ${y}V${starts[position + 1]?.y ?? end}` }),
    );
  };
  return [
    bands(({ impaired }) => (impaired.has(name) ? "impaired" : undefined)),
    element("path", { ...plain.lane, class: "lane", d: `M${x} ${headPx - 2}V${end}` }),
    bands(({ states }) => (states.has(name) ? `band ${states.get(name)}` : undefined)),
  ];
}

function rowGroup(placed: PlacedRow, above: PlacedRow | undefined, grid: Grid, isCurrent: boolean): Markup {
  const { row, top, bottom } = placed;
  const { event, isEvidence, stepNumber, when } = row;
  const looks = [
    "row",
    event.kind,
    isEvidence && "evidence",
    event.isExtra && "extra",
    isCurrent && "current",
    event.belief?.role,
  ];
  const isNewTime = when !== above?.row.when && !grid.isNarrow;
  const middle = (top + bottom) / 2;
  return element(
    "g",
    { class: looks.filter(Boolean).join(" "), ...addressAttributes(event) },
    element("title", {}, event.text),
    element("rect", {
      ...(isEvidence ? plain.evidence : plain.unseen),
      class: "back",
      x: 0,
      y: top,
      width: grid.widthPx,
      height: bottom - top,
    }),
    row.followsGap && element("path", { class: "gap", d: `M${grid.leftPx} ${top - gapPx / 2}H${grid.widthPx}` }),
    isNewTime &&
      element("text", { class: "when", "text-anchor": "end", x: grid.leftPx - timeGapPx, y: middle + 4 }, when),
    stepNumber !== undefined && [
      element("circle", { class: "step", cx: 10, cy: middle, r: 8.5 }),
      element("text", { ...plain.white, class: "step", x: 10, y: middle + 3.5 }, String(stepNumber)),
    ],
    event.to === undefined ? mark(placed, grid) : arrow(placed, grid),
  );
}

/** It runs from the sending of a message down to its arrow, behind the labels of the rows between them. */
function delayLine({ row, y }: PlacedRow, sent: PlacedRow | undefined, grid: Grid): Child {
  const { lane, to } = row.event;
  if (to === undefined || row.rowsInFlight === 0) return undefined;
  const sign = Math.sign(grid.xOf(to) - grid.xOf(lane)) || 1;
  return element("path", { ...plain.arrow, class: "delay", d: `M${grid.xOf(lane)} ${sent?.top}h${8 * sign}V${y}` });
}

/** A message that is lost ends in a cross, and one that is still in flight ends early. */
function arrow({ row, label, top, y }: PlacedRow, grid: Grid): Child {
  const { kind, lane, to = lane } = row.event;
  const from = grid.xOf(lane);
  const sign = Math.sign(grid.xOf(to) - from) || 1;
  const end = grid.xOf(to) - sign * (kind === "lose" || kind === "send" ? Math.min(26, grid.lanePx / 3) : 4);
  const tip = kind === "lose" ? `M${end - 4} ${y - 4}l8 8m0-8l-8 8` : `M${end} ${y}l${-7 * sign} -3.5v7z`;
  const isDelayed = row.rowsInFlight > 0;
  return [
    element("rect", {
      ...plain.white,
      class: "paper",
      x: label.x - label.widthPx / 2,
      y: top + 1,
      width: label.widthPx,
      height: y - top - 3,
    }),
    element("path", { ...plain.arrow, class: "shaft", d: `M${from + (isDelayed ? 8 : 3) * sign} ${y}H${end}` }),
    element("path", { ...plain.arrow, class: "tip", d: tip }),
    textOf(label, top, "label"),
  ];
}

/** A box on the lane, or a bar across all lanes. */
function mark({ row, label, top, bottom }: PlacedRow, grid: Grid): Child {
  const isAcross = row.event.kind === "fault" || row.event.lane === "";
  const width = isAcross ? grid.widthPx - grid.leftPx - 1 : label.widthPx + 12;
  const x = isAcross ? grid.leftPx : label.x - width / 2;
  return [
    element("rect", {
      ...plain.box,
      class: "box",
      x,
      y: top + 2,
      width,
      height: bottom - top - 4,
      rx: isAcross ? 2 : 7,
    }),
    textOf(label, top + 3.5, "label"),
  ];
}

function failureBox(
  { text, lanes }: NonNullable<Diagram["failure"]>,
  grid: Grid,
  top: number,
): { readonly markup: Markup; readonly bottom: number } {
  const block = grid.block(`✗ ${text}`, lanes, 2, scales.bold);
  const [width, height] = [Math.min(block.widthPx + 16, grid.widthPx), block.lines.length * linePx + 10];
  const x = Math.max(0, Math.min(block.x - width / 2, grid.widthPx - width));
  const box = element("rect", { ...plain.failure, x, y: top, width, height, rx: 5 });
  const label = textOf({ ...block, x: x + width / 2 }, top + 4, "verdict");
  return { markup: element("g", { ...plain.white, class: "failure" }, box, label), bottom: top + height };
}

const textOf = ({ lines, x }: TextBlock, top: number, look: string): Child =>
  lines.map((line, position) => element("text", { class: look, x, y: top + (position + 1) * linePx - 2.5 }, line));
