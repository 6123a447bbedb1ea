/*
 * Finds and builds the elements of the page. Text always becomes a text node, because keys and values may contain anything.
 */
import { type Child, flatten, type Markup } from "../../host/markup.ts";

export function elementOf<Kind extends HTMLElement>(id: string, kind: new () => Kind): Kind {
  const element = document.getElementById(id);
  if (element instanceof kind) return element;
  throw new Error(`the page has no #${id}`);
}

/** Replaces the content of an element. */
export function fill(parent: Element, ...children: readonly Child[]): void {
  parent.replaceChildren(...flatten(children).map((child) => nodeOf(child, parent.namespaceURI)));
}

function nodeOf(markup: Markup | string, parentNamespace: string | null): Node {
  if (typeof markup === "string") return document.createTextNode(markup);
  const element = document.createElementNS(markup.tag === "svg" ? svgNamespace : parentNamespace, markup.tag);
  for (const [name, value] of Object.entries(markup.attributes)) {
    if (value !== undefined) element.setAttribute(name, String(value));
  }
  fill(element, markup.children);
  return element;
}

const svgNamespace = "http://www.w3.org/2000/svg";

/** The value of `data-NAME` at the target of an event or at its nearest ancestor. */
export const dataAt = ({ target }: Event, name: string): string | undefined =>
  (target instanceof Element && target.closest(`[data-${name}]`)?.getAttribute(`data-${name}`)) || undefined;
