/*
 * Shows which prefixes use the space of a backend: as a table with bars, as rows, or as a page.
 */
import { tableLines } from "../../../core/text.ts";
import { sizeText } from "../../client/size-text.ts";
import { type Space, SpaceCounter, type SpaceQuery, sizeOfUsage, type Usage } from "../../member/backend/space.ts";
import { countText, factsHtml, pageStart, spaceHtml } from "../../member/web/html.ts";
import { goQuote } from "../etcdctl/print.ts";
import type { Emit } from "./rows.ts";
import type { Source } from "./source.ts";

export interface MeasuredSpace extends Space {
  readonly fileBytes: number;
}

const barWidth = 24;

/** @param limit number of prefixes; 0: all */
export function measureSpace(source: Source, query: SpaceQuery, limit: number): MeasuredSpace {
  const counter = new SpaceCounter(query);
  source.scan("key", (revision, stored) => {
    counter.add(revision, stored);
    return true;
  });
  return { ...counter.result(limit || Number.POSITIVE_INFINITY), fileBytes: source.sizeBytes };
}

/** The row of all further prefixes has no prefix. */
export function listSpace({ prefixes, other }: Space, emit: Emit): void {
  for (const usage of prefixes) emit({ ...usage });
  if (sizeOfUsage(other) > 0) emit({ prefix: undefined, ...other });
}

export function spaceText({ prefixes, other, total, fileBytes }: MeasuredSpace): string {
  const largest = Math.max(...[...prefixes, other].map(sizeOfUsage));
  const width = (bytes: number): number => Math.round((barWidth * bytes) / largest);
  const named = prefixes.map((usage): [string, Usage] => [goQuote(usage.prefix).slice(1, -1), usage]);
  if (sizeOfUsage(other) > 0) named.push(["(other)", other]);
  named.push(["(total)", total]);
  const rows = named.map(([name, usage]) => {
    const { objects, bytes, oldRevisions, oldBytes } = usage;
    const bar = usage === total ? "" : "█".repeat(width(bytes)).padEnd(width(bytes + oldBytes), "░");
    return [name, countText(objects), sizeText(bytes), countText(oldRevisions), sizeText(oldBytes), bar];
  });
  const legend = `█ current values  ░ old revisions, which a compaction would free. The file has ${sizeText(fileBytes)}.`;
  const titles = ["PREFIX", "  OBJECTS", "   SIZE", "OLD REVISIONS", "OLD SIZE"];
  return [...tableLines([titles, ...rows], [1, 2, 3, 4]), "", legend, ""].join("\n");
}

export const spacePage = (path: string, space: MeasuredSpace): string =>
  pageStart(`Space in ${path}`) + factsHtml({ "Size of the file": sizeText(space.fileBytes) }) + spaceHtml(space);
