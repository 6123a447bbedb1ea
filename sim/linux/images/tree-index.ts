/*
 * Stores the tree of an image as one line of JSON for each directory. A thread parses only the directories that its
 * runs enter. The last line has the root.
 */
import type { LowerDirectory, LowerFile, LowerNode } from "../../../scenarios/disk/lower-node.ts";
import type { Attributes, TreeDirectory } from "./layers.ts";

type Row = readonly [
  name: string,
  attributes: Attributes,
  content: { line: number } | { target: string } | { id: number; sizeBytes: number; links: number },
];

export interface EncodedTree {
  readonly text: string;
  /** The files that still have a name, by their ids. */
  readonly files: ReadonlyMap<number, { readonly sizeBytes: number }>;
  /** The paths of devices and named pipes. */
  readonly leftOut: readonly string[];
}

/** Sorts each directory by name, so that the order of a layer's entries has no effect on a run. */
export function encodeTree(root: TreeDirectory): EncodedTree {
  const files = new Map<number, { id: number; sizeBytes: number; links: number }>();
  const [lines, leftOut]: [Row[][], string[]] = [[], []];
  const addLine = ({ entries }: TreeDirectory, path: string): number => {
    const rows: Row[] = [];
    for (const [name, { node }] of [...entries].sort(([a], [b]) => (a < b ? -1 : 1))) {
      if (node.type === "special") leftOut.push(`${path}/${name}`);
      else if (node.type === "symlink") rows.push([name, node.attributes, { target: node.target }]);
      else if (node.type === "directory")
        rows.push([name, node.attributes, { line: addLine(node, `${path}/${name}`) }]);
      else {
        const file = files.get(node.id) ?? { id: node.id, sizeBytes: node.sizeBytes, links: 0 };
        file.links++;
        files.set(node.id, file);
        rows.push([name, node.attributes, file]);
      }
    }
    return lines.push(rows) - 1;
  };
  const top: Row = ["", root.attributes, { line: addLine(root, "") }];
  return { text: [...lines, top].map((line) => JSON.stringify(line)).join("\n"), files, leftOut };
}

/** @param realPathOf gives the file that has the content with this id */
export function decodeTree(text: string, realPathOf: (id: number) => string): LowerDirectory {
  const lines = text.split("\n");
  const files = new Map<number, LowerFile>();
  const nodeOf = ([, [permissions, owner, group, modifiedMs], content]: Row): LowerNode => {
    const attributes = { permissions, owner, group, modifiedMs };
    if ("target" in content) return { type: "symlink", ...attributes, ...content };
    if ("id" in content) {
      const { id, ...sizes } = content;
      const file = files.get(id) ?? { type: "file", ...attributes, ...sizes, realPath: realPathOf(id) };
      files.set(id, file);
      return file;
    }
    let entries: ReadonlyMap<string, LowerNode> | undefined;
    return {
      type: "directory",
      ...attributes,
      get entries() {
        entries ??= new Map((JSON.parse(lines[content.line] as string) as Row[]).map((row) => [row[0], nodeOf(row)]));
        return entries;
      },
    };
  };
  return nodeOf(JSON.parse(lines.at(-1) as string)) as LowerDirectory;
}
