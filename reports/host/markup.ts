/*
 * HTML and SVG as a tree. Node writes it as text, and the script of a page builds elements from it, so both can draw the
 * same picture. A string in the tree is always text, never markup.
 */
import { escapeHtml } from "./html.ts";

export interface Markup {
  readonly tag: string;
  readonly attributes: Attributes;
  readonly children: readonly (Markup | string)[];
}
/** An undefined attribute is left out. */
export type Attributes = { readonly [name: string]: string | number | undefined };
/** False and undefined stand for nothing, so that a child can be conditional. */
export type Child = Markup | string | false | undefined | readonly Child[];

/** Creates an element. `tag` and the names of attributes must be constants. */
export function element(tag: string, attributes: Attributes = {}, ...children: readonly Child[]): Markup {
  return { tag, attributes, children: flatten(children) };
}

export function flatten(child: Child): (Markup | string)[] {
  if (child === false || child === undefined) return [];
  return typeof child === "string" || "tag" in child ? [child] : child.flatMap(flatten);
}

export function markupText(child: Child): string {
  return flatten(child)
    .map((node) => {
      if (typeof node === "string") return escapeHtml(node);
      const attributes = Object.entries(node.attributes).map(([name, value]) =>
        value === undefined ? "" : ` ${name}="${escapeHtml(String(value))}"`,
      );
      return `<${node.tag}${attributes.join("")}>${markupText(node.children)}</${node.tag}>`;
    })
    .join("");
}
