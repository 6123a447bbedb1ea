/*
 * Streams the layers of an image into the cache. The image appears there only after all its digests were right.
 */

import { randomUUID } from "node:crypto";
import { closeSync, mkdirSync, openSync, writeFileSync } from "node:fs";
import { unlink } from "node:fs/promises";
import { join } from "node:path";
import { counted, firstWords } from "../../../core/text.ts";
import { compressionOf, type Extent, readDecompressed } from "./archive/bytes.ts";
import type { Manifest } from "./archive/catalog.ts";
import {
  asConfig,
  asDigest,
  type Blob,
  checkDigest,
  extentOf,
  fieldsOf,
  hashFor,
  itemsOf,
  readDocument,
} from "./archive/documents.ts";
import type { Members, Workplace } from "./archive/members.ts";
import { TarReader } from "./archive/tar.ts";
import { addImage, contentPathOf, isCached } from "./image-cache.ts";
import { LayeredTree } from "./layers.ts";
import { Allowance, blockBytes } from "./limits.ts";
import { BadImage, within } from "./problem.ts";
import { encodeTree } from "./tree-index.ts";

interface Layer extends Blob {
  readonly extent: Extent;
  /** The digest after decompression. */
  readonly diffId: string;
}

interface Draft {
  readonly folder: string;
  readonly tree: LayeredTree;
  readonly allowance: Allowance;
}

/** @throws BadImage, and BuildError at a limit */
export async function unpack(name: string, manifest: Manifest, members: Members, workplace: Workplace): Promise<void> {
  const document = fieldsOf(readDocument(members, manifest.config).value);
  const config = asConfig(document["config"]);
  const diffIds = itemsOf(fieldsOf(document["rootfs"])["diff_ids"]);
  if (diffIds.length !== manifest.layers.length)
    throw new BadImage(
      `its manifest has ${counted(manifest.layers.length, "layer")}, but its configuration has ${diffIds.length}`,
    );
  const layers = manifest.layers.map((blob, at) => ({
    ...blob,
    extent: extentOf(members, blob),
    diffId: asDigest(diffIds[at]),
  }));

  const folder = join(await workplace.scratch(), randomUUID());
  // Another command may have unpacked it during the wait.
  if (isCached(manifest.digest)) return;
  workplace.onNote(`unpacking the image ${name}`);
  mkdirSync(folder);
  const allowance = new Allowance("it");
  const tree = new LayeredTree(allowance);
  for (const layer of layers)
    await within(`layer ${layer.name}`, () => addLayer(layer, { folder, tree, allowance }, workplace.signal));

  const { text, files, leftOut } = encodeTree(tree.root);
  const sizes = Array.from({ length: tree.fileCount }, (_, id) => files.get(id)?.sizeBytes ?? -1);
  for (const id of sizes.keys()) if (!files.has(id)) await unlink(contentPathOf(folder, id));
  addImage(
    manifest.digest,
    folder,
    { config, sizes, platform: workplace.platform.name, createdMs: Date.parse(`${document["created"]}`) || undefined },
    text,
  );
  // A container's own /dev covers that of its image.
  const missed = leftOut.filter((path) => !path.startsWith("/dev/")).join(", ");
  if (missed)
    workplace.onNote(`Faultline leaves out the devices and named pipes of ${name}: ${firstWords(missed, 200)}`);
}

async function addLayer(
  { extent, digest, diffId }: Layer,
  { folder, tree, allowance }: Draft,
  signal: AbortSignal,
): Promise<void> {
  let openFile: number | undefined;
  const close = (): void => {
    if (openFile !== undefined) closeSync(openFile);
    openFile = undefined;
  };
  const reader = new TarReader((entry) => {
    close();
    const id = tree.apply(entry);
    if (id === undefined) return undefined;
    allowance.expectBytes(entry.sizeBytes);
    allowance.reserve(entry.sizeBytes + blockBytes);
    const file = openSync(contentPathOf(folder, id), "wx", 0o555);
    openFile = file;
    return (bytes) => writeFileSync(file, bytes);
  });
  const needsOneHash = digest === undefined || (digest === diffId && compressionOf(extent) === undefined);
  const [storedHash, plainHash] = [needsOneHash ? undefined : hashFor(digest), hashFor(diffId)];
  const onBytes = (bytes: Buffer): void => {
    plainHash.update(bytes);
    reader.write(bytes);
    allowance.addBytes(bytes.length);
  };
  tree.beginLayer();
  await readDecompressed(extent, { signal, hash: storedHash, onBytes }).finally(close);
  reader.end();
  if (storedHash && digest) checkDigest(storedHash, digest, "it");
  checkDigest(plainHash, diffId, "its content");
}
