/*
 * Recognizes equal states of a machine, and states that look equal to the checks.
 *
 * Pages and their chunks never change, and states share them. So each is hashed once, and the cost follows the changes.
 */

import { createHash } from "node:crypto";
import type { Range } from "../../../scenarios/disk/extents.ts";
import { type PageChunk, pagesPerChunk } from "../../../scenarios/disk/page-table.ts";
import { pageBytes } from "../../../scenarios/disk/pages.ts";
import type { ContentImage, NodeImage, TreeImage } from "../../../scenarios/disk/tree-image.ts";
import type { Footprint, MachineState } from "../../../scenarios/targets/folder/search/points.ts";

const hashOf = (data: string | Uint8Array): string => createHash("sha256").update(data).digest("base64");

function remembering<Key extends object>(compute: (key: Key) => string): (key: Key) => string {
  const known = new WeakMap<Key, string>();
  return (key) => {
    const value = known.get(key) ?? compute(key);
    known.set(key, value);
    return value;
  };
}

const hashOfPage = remembering<Uint8Array>(hashOf);
const textOfPages = (pages: Iterable<readonly [number, Uint8Array]>): string =>
  Array.from(pages, ([index, page]) => `${index} ${hashOfPage(page)}`)
    .sort()
    .join();
const hashOfChunk = remembering<PageChunk>((chunk) => hashOf(textOfPages(chunk)));
const holesOfChunk = remembering<PageChunk>((chunk) => hashOf([...chunk.keys()].sort().join()));

const attributesOf = ({
  permissions,
  owner,
  group,
  origin,
  target,
  content,
  extendedAttributes = new Map(),
}: NodeImage) => [
  [permissions, owner, group, origin],
  target,
  content === undefined,
  Array.from(extendedAttributes, ([name, value]) => [name, hashOf(value)]),
];

const hashOfImage = remembering<TreeImage>((image) => {
  const lastNames = new Map(image.map(({ inode, path }) => [inode, path]));
  const lines = image.map((node) => {
    const { path, inode, givenModifiedNs, content } = node;
    const bytes = content && [content.size, ...Array.from(content.chunks.values(), hashOfChunk)];
    return JSON.stringify([path, lastNames.get(inode), `${givenModifiedNs}`, attributesOf(node), bytes]);
  });
  return hashOf(lines.sort().join("\n"));
});

/** Adds the hash. The notes count too: the same files can be right before an acknowledgement, and wrong after it. */
export const hashedState = (state: Omit<MachineState, "hash">): MachineState => ({
  ...state,
  hash: hashOf([state.disk, state.notes, state.memory].map(hashOfImage).join()),
});

/**
 * Returns a function that hashes all that a footprint shows of the state. The notes and the memory always count as a whole.
 * States without the pages of the same set-up can be compared too, because the inode of a file says what its gaps stand for.
 */
export function viewsOf({ disk, notes, memory }: MachineState): (footprint: Footprint) => string {
  const nodes = new Map(disk.map((node) => [node.path, node]));
  const paths = disk.map(({ path }) => path);
  const listings = Map.groupBy(paths, (path) => path.slice(0, path.lastIndexOf("/")));
  const links = Map.groupBy(disk, ({ inode }) => inode);
  const identityAt = (path: string) => {
    const node = nodes.get(path);
    return node && [path, node.inode, attributesOf(node)];
  };
  const statusOf = ({ inode, bornMs, modifiedMs, givenModifiedNs, content }: NodeImage) => [
    [links.get(inode)?.length, bornMs, modifiedMs, `${givenModifiedNs}`, content?.size, content?.isReserved],
    Array.from(content?.chunks ?? [], ([number, chunk]) => [number, holesOfChunk(chunk)]),
  ];
  return (footprint) => {
    const seen = footprint.map(({ path, found, missing, hasListing, hasStatus, ranges }) => {
      const node = nodes.get(path);
      return [
        identityAt(path),
        [...found, ...missing].map((name) => identityAt(`${path}/${name}`)),
        hasListing && listings.get(path)?.sort().map(identityAt),
        hasStatus && node && statusOf(node),
        ranges.map((range) => node?.content && bytesIn(node.content, range)),
      ];
    });
    return hashOf(JSON.stringify([hashOfImage(notes), hashOfImage(memory), seen]));
  };
}

/** @param range begins at the border of a page. A read beyond the file shows its size */
function bytesIn({ size, chunks }: ContentImage, range: Range): string {
  const [first, end] = [range.start / pageBytes, Math.floor(range.end / pageBytes)];
  let text = `${Math.min(size, range.end)}`;
  if (range.end % pageBytes > 0) {
    const last = chunks.get(Math.floor(end / pagesPerChunk));
    const part = last?.get(end)?.subarray(0, range.end % pageBytes);
    text += ` ${last?.size === 0} ${part && hashOf(part)}`;
  }
  for (const [number, chunk] of chunks) {
    const [from, to] = [number * pagesPerChunk, (number + 1) * pagesPerChunk];
    if (to <= first || from >= end) continue;
    const isWhole = chunk.size === 0 || (from >= first && to <= end);
    text += ` ${number}:${isWhole ? hashOfChunk(chunk) : textOfPages([...chunk].filter(([at]) => at >= first && at < end))}`;
  }
  return text;
}
