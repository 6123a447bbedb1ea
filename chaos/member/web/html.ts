/*
 * The parts of the status page and of etcdutl's picture of space: HTML without scripts or outside files.
 */
import { sizeText } from "../../client/size-text.ts";
import { type Space, sizeOfUsage, type Usage } from "../backend/space.ts";

export const escaped = (text: string): string => text.replace(/[&"'<>]/g, (char) => `&#${char.charCodeAt(0)};`);
export const countText = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ",");

const style = `
:root { color-scheme: light dark; font: 15px/1.5 system-ui, sans-serif }
body { max-width: 68rem; margin: 2rem auto; padding: 0 1rem }
h1 { font-size: 1.5rem; overflow-wrap: anywhere } h2 { font-size: 1.1rem; margin: 2rem 0 .5rem }
dl { display: flex; flex-wrap: wrap; gap: .75rem 1.75rem } dt, th { opacity: .7; font-weight: normal }
dd { margin: 0; font-size: 1.15rem } section { overflow-x: auto }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums }
th, td { text-align: left; padding: .3rem 1rem .3rem 0; border-bottom: 1px solid #8884 }
.space :is(td, th):not(:first-child) { text-align: right; white-space: nowrap }
.space td:first-child { overflow-wrap: anywhere; min-width: 12rem } .space td:last-child { width: 28% }
.space tr:last-child { font-weight: 600 } .bar { display: flex; min-width: 6rem }
.current, .old { display: inline-block; height: .8rem; width: .8rem }
.current { background: #2f74c0 } .old { background: #e39b2d }
[role=alert] { border-left: 4px solid #d33; background: #d332; padding: .5rem 1rem }`;

export const pageStart = (title: string): string =>
  `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${escaped(title)}</title><style>${style}</style><h1>${escaped(title)}</h1>\n`;

export function factsHtml(facts: { readonly [name: string]: string }): string {
  const items = Object.entries(facts).map(([name, text]) => `<div><dt>${name}</dt><dd>${escaped(text)}</dd></div>`);
  return `<dl>${items.join("")}</dl>\n`;
}

/** @param rows cells as HTML */
export function tableHtml(kind: string, titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (tag: string, cells: readonly string[]): string =>
    `<tr>${cells.map((cell) => `<${tag}>${cell}</${tag}>`).join("")}</tr>\n`;
  const body = rows.map((cells) => row("td", cells)).join("");
  return `<section><table class="${kind}">${row("th", titles)}${body}</table></section>\n`;
}

/** @param linkOf returns the address of the page for the keys below a prefix, if there is one */
export function spaceHtml({ prefixes, other, total }: Space, linkOf?: (prefix: string) => string | undefined): string {
  if (sizeOfUsage(total) === 0) return "<p>There are no keys.</p>\n";
  const largest = Math.max(...[...prefixes, other].map(sizeOfUsage));
  const part = (kind: string, bytes: number): string =>
    `<span class="${kind}" style="width:${((100 * bytes) / largest).toFixed(2)}%"></span>`;
  const cells = (name: string, usage: Usage): readonly string[] => [
    name,
    countText(usage.objects),
    sizeText(usage.bytes),
    countText(usage.oldRevisions),
    sizeText(usage.oldBytes),
    usage === total ? "" : `<div class="bar">${part("current", usage.bytes)}${part("old", usage.oldBytes)}</div>`,
  ];
  const rows = prefixes.map((usage) => {
    const name = `<code>${escaped(usage.prefix.toString())}</code>`;
    const link = linkOf?.(usage.prefix.toString());
    return cells(link === undefined ? name : `<a href="${escaped(link)}">${name}</a>`, usage);
  });
  if (sizeOfUsage(other) > 0) rows.push(cells("other", other));
  const titles = ["Prefix", "Objects", "Size", "Old revisions", "Old size", ""];
  const legend = `<span class="current"></span> current values &ensp; <span class="old"></span> old revisions, which a compaction would free`;
  return `<p>${legend}</p>${tableHtml("space", titles, [...rows, cells("total", total)])}`;
}
