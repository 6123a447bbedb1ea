/*
 * The page of measured figures, results.md: one section for each benchmark, with the command, version, date and machine that
 * produced it. Running one benchmark replaces its section and leaves the others.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { faultlineVersion } from "../../scenarios/version.ts";
import { median } from "./servers.ts";

export interface Row {
  readonly what: string;
  readonly unit: string;
  readonly ours: number;
  /** The figure of a stock etcd, or of an earlier commit. */
  readonly reference?: number;
  /** 1 or more: ours is not worse. */
  readonly ratio?: number;
  /** The lowest and the highest ratio, if the benchmark ran several times. The other figures are then medians. */
  readonly range?: readonly [lowest: number, highest: number];
}

export interface Section {
  readonly name: string;
  readonly command: string;
  /** The release of the stock etcd, or the earlier commit. Without it, the section has only our figures. */
  readonly referenceName: string | undefined;
  readonly rows: readonly Row[];
}

const page = join(import.meta.dirname, "results.md");
const intro = `# Figures

Written by \`npm run bench\`; [README.md](README.md) describes the method. A ratio of 1 or more means that Faultline is not
worse than etcd, or than its earlier commit. In a row with a range, each figure is the median of several runs on new clusters.
All sections are from one version. Each names its machine; figures of different machines do not compare.
[Where members are behind](README.md#where-members-are-behind) says what is known about the ratios below 1 beside etcd.
`;

/** The section that the page starts with. The others follow by name. */
export const mainSection = "main rows";

export function formatNumber(value: number | undefined): string {
  if (value === undefined) return "";
  return value < 100 && !Number.isInteger(value)
    ? value.toFixed(value < 1 ? 2 : 1)
    : Math.round(value).toLocaleString("en");
}

export const formatRatio = ({ ratio, range }: Row): string =>
  (ratio?.toFixed(2) ?? "") + (range ? ` (${range.map((end) => end.toFixed(2)).join(" to ")})` : "");

/** Joins the rows of several runs of one benchmark. */
export function mediansOf(runs: readonly (readonly Row[])[]): readonly Row[] {
  const [first = []] = runs;
  if (runs.length === 1) return first;
  return first.map(({ what, unit }) => {
    const rows = runs.flat().filter((row) => row.what === what && row.unit === unit);
    const figuresOf = (field: "ours" | "reference" | "ratio") => rows.flatMap((row) => row[field] ?? []);
    const ratios = figuresOf("ratio");
    const medians = { ours: median(figuresOf("ours")), reference: median(figuresOf("reference")) };
    return { what, unit, ...medians, ratio: median(ratios), range: [Math.min(...ratios), Math.max(...ratios)] };
  });
}

/** Replaces the section of that name, or adds it. Removes the sections of other versions, which would mislead. */
export function writeSection(section: Section): void {
  const before = existsSync(page) ? readFileSync(page, "utf8") : intro;
  const [, ...sections] = before.split(/^## /m);
  const others = sections.filter(
    (text) => !text.startsWith(`${section.name}\n`) && text.includes(` with Faultline ${faultlineVersion},`),
  );
  const placeOf = (text: string): string => (text.startsWith(`${mainSection}\n`) ? "" : text);
  const all = [...others.map((text) => text.trimEnd()), textOf(section)];
  all.sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1));
  writeFileSync(page, `${intro}${all.map((text) => `\n## ${text}\n`).join("")}`);
}

function textOf({ name, command, referenceName, rows }: Section): string {
  const lineOf = (cells: readonly (string | undefined)[]): string =>
    `| ${(referenceName === undefined ? cells.slice(0, 3) : cells).join(" | ")} |`;
  const date = new Date().toISOString().slice(0, 10);
  const lines = rows.map((row, position) => {
    const title = row.what === rows[position - 1]?.what ? "" : row.what;
    return lineOf([title, row.unit, formatNumber(row.ours), formatNumber(row.reference), formatRatio(row)]);
  });
  return [
    name,
    "",
    `\`${command}\` with Faultline ${faultlineVersion}, ${date}, on ${machine()}.`,
    "",
    lineOf(["what", "unit", "Faultline", referenceName, "ratio"]),
    lineOf(["---", "---", "--:", "--:", "--:"]).replaceAll(" ", ""),
    ...lines,
  ].join("\n");
}

const machine = (): string =>
  `${availableParallelism()} cores of ${cpus()[0]?.model.trim() ?? "an unknown processor"}, Node ${process.version}`;
