/*
 * Prepares images in a cache of the test's own, and writes the forms of archives that no installed tool writes.
 */

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { vi } from "vitest";
import type { LowerDirectory } from "../../../../scenarios/disk/lower-node.ts";
import { openImage } from "../../../../sim/linux/images/image.ts";
import { type ImageRequest, prepareImages } from "../../../../sim/linux/images/prepare.ts";
import { processor } from "../../../../sim/linux/processor/current.ts";
import { ownPlatform } from "../../../../sim/targets/folder/compose/platform.ts";
import { type LayerFiles, tarOf } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";

export const digestOf = (bytes: string | Buffer): string =>
  `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

/** Returns a new cache. It also hides all programs, so that no test reaches a real container engine. */
export function isolate(): string {
  const cache = temporaryFolder();
  vi.stubEnv("FAULTLINE_CACHE", cache);
  vi.stubEnv("PATH", cache);
  return cache;
}

/** Prepares the image of the service `web`. */
export async function prepared(folder: string, name = "app", request: Partial<ImageRequest> = {}) {
  const notes: string[] = [];
  const digests = await prepareImages({
    platform: ownPlatform,
    folder,
    wanted: [{ service: "web", name }],
    onNote: (note) => notes.push(note),
    ...request,
  });
  const digest = String(digests.get(name));
  const image = openImage(digest);
  return { ...image, digest, notes, files: listing(image.root) };
}

/** The files, links and empty directories. */
const listing = ({ entries }: LowerDirectory, above = ""): string[] =>
  [...entries].flatMap(([name, node]) => {
    if (node.type === "file") return `${above}${name}=${readFileSync(node.realPath)}`;
    if (node.type === "symlink") return `${above}${name} -> ${node.target}`;
    return node.entries.size === 0 ? `${above}${name}/` : listing(node, `${above}${name}/`);
  });

export const configOf = (layers: readonly Buffer[], fields: object = {}): string =>
  JSON.stringify({
    os: "linux",
    architecture: processor.names.image,
    rootfs: { diff_ids: layers.map(digestOf) },
    ...fields,
  });

/** An archive as Docker 24 writes it: a repeated layer is a link. */
export function legacyArchive(
  layers: readonly (LayerFiles | Buffer)[],
  names = ["app:latest"],
  fields: object = {},
): Buffer {
  const tars = layers.map((layer) => (Buffer.isBuffer(layer) ? layer : tarOf(layer)));
  const members = tars.map((content, at) => {
    const first = tars.findIndex((other) => other.equals(content));
    return [`${at}/layer.tar`, first < at ? { linkpath: `../${first}/layer.tar` } : { content }] as const;
  });
  const config = configOf(tars, fields);
  const entry = { Config: `${digestOf(config).slice(7)}.json`, RepoTags: names, Layers: members.map(([name]) => name) };
  return tarOf({ ...Object.fromEntries(members), [entry.Config]: config, "manifest.json": JSON.stringify([entry]) });
}

export const folderWith = (archive: Buffer | string): string => temporaryFolder({ "images/app.tar": archive });
