/*
 * Builds the answer to a read of API v2: a file, or a directory with its content. It works in slices, because a
 * directory may hold the whole store.
 */
import { LargeMap, type Sliced } from "../../../core/index.ts";
import { finishInSlices } from "../backend/turn-budget.ts";
import type { KeyRequest } from "./key-request.ts";
import { isHidden, type Node, nodeJson, parentOf } from "./nodes.ts";
import type { TreeView } from "./tree-view.ts";

/** The nodes of each directory that is not empty, by its path. */
type Children = LargeMap<string, Node[]>;

const pieceLength = 64 * 1024;

/** @returns the JSON text in pieces. @throws KeyError */
export async function listing(view: TreeView, { path, recursive }: KeyRequest): Promise<readonly Buffer[]> {
  const top = await view.require(path);
  if (!top.dir) return [Buffer.from(`${JSON.stringify({ action: "get", node: nodeJson(top) })}\n`)];
  const children = new LargeMap<string, Node[]>();
  await view.visit(path, recursive ? "all" : "children", (node) => {
    if (isHidden(node, path)) return;
    const siblings = children.get(parentOf(node.path)) ?? [];
    children.set(parentOf(node.path), siblings);
    // Keys arrive sorted by name, except that the directory "a/" arrives after "a-b" and "a.b".
    const before = siblings.findLastIndex((other) => !other.path.startsWith(node.path));
    siblings.splice(before + 1, 0, node);
  });
  return (await finishInSlices(piecesOf(top, children))) ?? [];
}

function* piecesOf(top: Node, children: Children): Sliced<readonly Buffer[]> {
  const pieces: Buffer[] = [];
  let piece = '{"action":"get","node":';
  for (const text of textsOf(top, children)) {
    piece += text;
    if (piece.length < pieceLength) continue;
    pieces.push(Buffer.from(piece));
    piece = "";
    yield 1;
  }
  return [...pieces, Buffer.from(`${piece}}\n`)];
}

function* textsOf(node: Node, children: Children): Generator<string> {
  const nodes = node.dir ? children.get(node.path) : undefined;
  if (nodes === undefined) {
    yield JSON.stringify(nodeJson(node));
    return;
  }
  const { modifiedIndex, createdIndex, ...head } = nodeJson(node);
  yield `${JSON.stringify(head).slice(0, -1)},"nodes":[`;
  for (const child of nodes) {
    if (child !== nodes[0]) yield ",";
    yield* textsOf(child, children);
  }
  yield node.path === "" ? "]}" : `],"modifiedIndex":${modifiedIndex},"createdIndex":${createdIndex}}`;
}
