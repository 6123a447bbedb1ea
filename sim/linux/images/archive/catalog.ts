/*
 * Lists the images of a layout or an archive, without reading their layers. An OCI layout has `index.json`, a legacy
 * archive has `manifest.json`, and Docker writes both since version 25.
 */

import { BadImage } from "../problem.ts";
import { asDigest, type Blob, fieldsOf, isText, itemsOf, readDocument } from "./documents.ts";
import type { Members } from "./members.ts";

/** The members of one image. */
export interface Manifest {
  /** That of the configuration, which has the digests of the decompressed layers. */
  readonly digest: string;
  readonly config: Blob;
  readonly layers: readonly Blob[];
}

interface Labels {
  /** As the tool wrote them. */
  readonly names: readonly string[];
  /** Those of its manifest, and of the indexes above it. */
  readonly digests: readonly string[];
  /** Such as `linux/arm64/v8`. The index and the configuration can disagree, and each can rule the image out. */
  readonly platforms: readonly string[];
}

/** A damaged image is listed with its problem, because it matters only if a service uses it. */
export type Listed = Labels & ({ readonly manifest: Manifest } | { readonly problem: string });

const indexDepthMax = 8;
const descriptorsMax = 10_000;

/** @throws BadImage */
export function catalogOf(members: Members): readonly Listed[] {
  const [legacy, index] = ["manifest.json", "index.json"].map(
    (name) => members(name) && readDocument(members, { name }).value,
  );
  if (index === undefined && legacy === undefined)
    throw new BadImage("it has neither index.json nor manifest.json, like the output of `docker export`");
  if (index === undefined && !Array.isArray(legacy))
    throw new BadImage("its manifest.json is not a list of images; Faultline does not read the format docker-dir");
  return [...itemsOf(legacy).flatMap((entry) => legacyImage(members, entry)), ...indexedImages(members, index)];
}

function legacyImage(members: Members, entry: unknown): readonly Listed[] {
  const { RepoTags, Config, Layers } = fieldsOf(entry);
  const labels = { names: itemsOf(RepoTags).filter(isText), digests: [], platforms: [] };
  const blobNamed = (name: unknown): Blob => {
    if (!isText(name)) throw new BadImage("manifest.json lacks the name of a configuration or a layer");
    const hex = /^(?:blobs\/sha256\/|sha256:)?([\da-f]{64})(?:\.json)?$/.exec(name)?.[1];
    return { name, digest: hex && `sha256:${hex}` };
  };
  return orProblem(labels, () => imageOf(members, labels, blobNamed(Config), itemsOf(Layers).map(blobNamed)));
}

function indexedImages(members: Members, index: unknown): readonly Listed[] {
  let descriptors = 0;
  const visit = (descriptor: unknown, above: Labels): readonly Listed[] => {
    const { annotations, platform, digest } = fieldsOf(descriptor);
    const notes = fieldsOf(annotations);
    if (notes["vnd.docker.reference.type"] === "attestation-manifest") return [];
    if (++descriptors > descriptorsMax || above.digests.length > indexDepthMax)
      throw new BadImage("its indexes have too many entries or levels");
    const name = notes["io.containerd.image.name"] ?? notes["org.opencontainers.image.ref.name"];
    const names = above.names.length === 0 && isText(name) ? [name] : above.names;
    const labels = { names, digests: [...above.digests, digest].filter(isText), platforms: platformsOf(platform) };
    return orProblem(labels, () => {
      const { manifests, config, layers } = fieldsOf(readDocument(members, blobOf(descriptor)).value);
      if (manifests === undefined) return imageOf(members, labels, blobOf(config), itemsOf(layers).map(blobOf));
      // A tool saves the whole index, but only the platforms that it has pulled.
      const present = itemsOf(manifests).filter((each) => members(blobOf(each).name) !== undefined);
      if (present.length === 0) throw new BadImage("all manifests of its index are missing");
      return present.flatMap((each) => visit(each, labels));
    });
  };
  return itemsOf(fieldsOf(index)["manifests"]).flatMap((each) =>
    visit(each, { names: [], digests: [], platforms: [] }),
  );
}

function blobOf(descriptor: unknown): Blob {
  const digest = asDigest(fieldsOf(descriptor)["digest"]);
  return { name: `blobs/${digest.replace(":", "/")}`, digest };
}

function platformsOf(value: unknown): readonly string[] {
  const { os, architecture, variant } = fieldsOf(value);
  return architecture ? [[os || "linux", architecture, variant || undefined].filter(isText).join("/")] : [];
}

function imageOf(members: Members, labels: Labels, config: Blob, layers: readonly Blob[]): readonly Listed[] {
  const { value, digest } = readDocument(members, config);
  // Signatures and other artifacts have no root file system.
  if (fieldsOf(value)["rootfs"] === undefined) return [];
  const platforms = [...labels.platforms, ...platformsOf(value)];
  return [{ ...labels, platforms, manifest: { digest, config: { name: config.name, digest }, layers } }];
}

function orProblem(labels: Labels, list: () => readonly Listed[]): readonly Listed[] {
  try {
    return list();
  } catch (error) {
    if (!(error instanceof BadImage)) throw error;
    return [{ ...labels, problem: error.message }];
  }
}
