/*
 * The nodes of a Jepsen history as text: their names, and the groups of a partition.
 */
import { compareText } from "../../history/operations.ts";
import type { EdnValue, EdnValues } from "../../history/text/edn-values.ts";

export const nodeName = (values: EdnValues, node: EdnValue): string =>
  values.stringOf(node) ?? values.text(node).replace(/^:/, "");

/** A partition, such as `[:isolated GRUDGE]`, becomes "n1 n3 | n2 n4 n5". Any other value stays as it is. */
export function nemesisValueText(values: EdnValues, value: EdnValue): string {
  const isIsolated = values.isTuple(value, 2) && nodeName(values, values.itemOf(value, 0)) === "isolated";
  return groupsText(values, isIsolated ? values.itemOf(value, 1) : value) ?? values.text(value);
}

/** A grudge maps each node to those whose packets it drops. Undefined unless it splits the nodes into separate groups. */
function groupsText(values: EdnValues, grudge: EdnValue): string | undefined {
  if (values.kindOf(grudge) !== "map") return undefined;
  const items = Array.from(values.itemsOf(grudge));
  const cuts = items.flatMap((node, at) => {
    if (at % 2 === 1) return [];
    const dropped = values.itemOf(grudge, at + 1);
    const names = ["set", "sequence"].includes(values.kindOf(dropped)) ? values.itemsOf(dropped) : [];
    return { node: nodeName(values, node), drops: Array.from(names, (it) => nodeName(values, it)).sort(compareText) };
  });
  const nodes = cuts.map(({ node }) => node).sort(compareText);
  const groups = [...Map.groupBy(cuts, ({ drops }) => drops.join(" "))].map(([drops, group]) => {
    const own = group.map(({ node }) => node).sort(compareText);
    return { text: own.join(" "), isSeparate: drops === nodes.filter((it) => !own.includes(it)).join(" ") };
  });
  if (groups.length < 2 || !groups.every(({ isSeparate }) => isSeparate)) return undefined;
  return groups
    .map(({ text }) => text)
    .sort(compareText)
    .join(" | ");
}
