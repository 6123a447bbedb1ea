/*
 * Brings the images of a folder's services into the cache: from the folder's `images/`, or else from Docker or Podman.
 */
import { existsSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { firstWords, shellWord } from "../../../core/text.ts";
import { type CacheLock, lockInCache, unusableCache } from "../../go/compile/cache.ts";
import { BuildError } from "../../go/compile/go/build-error.ts";
import type { Platform, Workplace } from "./archive/members.ts";
import { fileNameOf, imagesNamed, runnableOf, withTag } from "./choice.ts";
import { imageFromEngine, type Refusal } from "./engines.ts";
import { isCached, trimCache } from "./image-cache.ts";
import { cacheBytesMax } from "./limits.ts";
import { BadImage, codeOf, within } from "./problem.ts";
import { type SavedImages, savedImagesIn } from "./saved-images.ts";
import { unpack } from "./unpack.ts";

export interface WantedImage {
  readonly service: string;
  readonly name: string;
  /** The compose file builds it, so no message advises a pull, and a saved copy must equal the last build. */
  readonly isBuilt?: boolean | undefined;
}

export interface ImageRequest {
  /** The parent of `images/`. */
  readonly folder: string;
  readonly wanted: readonly WantedImage[];
  readonly platform: Platform;
  readonly signal?: AbortSignal | undefined;
  readonly onNote: (text: string) => void;
}

interface Preparation extends Workplace {
  readonly folder: string;
  saved(): Promise<SavedImages>;
}

type Missing = WantedImage & { readonly refusals: readonly Refusal[] };

/**
 * Returns the digest of each name, for `openImage`. The images stay in the cache while this thread lives.
 *
 * @throws BuildError with the service and the remedy
 */
export async function prepareImages(request: ImageRequest): Promise<ReadonlyMap<string, string>> {
  const { folder, platform, onNote, signal = new AbortController().signal } = request;
  const bytesMax = cacheBytesMax();
  let lock: CacheLock | undefined;
  let saved: SavedImages | undefined;
  const preparation: Preparation = {
    folder,
    platform,
    signal,
    onNote,
    async scratch() {
      lock ??= await lockInCache("images-all", signal, () => onNote("another command unpacks images; waiting for it"));
      return lock.work;
    },
    async saved() {
      saved ??= await savedImagesIn(join(folder, "images"), preparation);
      return saved;
    },
  };
  try {
    const digests = await digestsOf(request.wanted, preparation);
    for (const { path, problem } of saved?.unreadable ?? []) onNote(`Faultline ignores ${path}: ${problem}`);
    // An earlier removal could hit an image that a later service needs.
    if (lock !== undefined) await trimCache(lock.work, bytesMax);
    return digests;
  } catch (error) {
    throw error instanceof Error && codeOf(error) !== undefined ? unusableCache(error) : error;
  } finally {
    lock?.release();
  }
}

async function digestsOf(wanted: readonly WantedImage[], preparation: Preparation): Promise<Map<string, string>> {
  const [digests, missing]: [Map<string, string>, Missing[]] = [new Map(), []];
  for (const each of wanted) {
    const image = wanted.find((other) => other.name === each.name && other.isBuilt) ?? each;
    const { name, service } = image;
    if (digests.has(name) || missing.some((other) => other.name === name)) continue;
    try {
      const found = await digestOf(image, preparation);
      if (typeof found === "string") digests.set(name, found);
      else missing.push({ ...image, refusals: found });
    } catch (error) {
      if (!(error instanceof BadImage || error instanceof BuildError)) throw error;
      const remedy = `\nMove that copy aside, and save the image again:\n  ${saveCommand("docker", name, preparation.folder)}`;
      throw new BuildError(
        `the service ${service} cannot use the image ${name}: ${error.message}${error instanceof BadImage ? remedy : ""}`,
      );
    }
  }
  if (missing.length > 0) throw new BuildError(missingText(missing, preparation.folder, await preparation.saved()));
  return digests;
}

async function digestOf(
  { name, isBuilt }: WantedImage,
  preparation: Preparation,
): Promise<string | readonly Refusal[]> {
  if (!/^[\w[][\w.:/@[\]-]*(?<![:/@])$/.test(name))
    throw new BuildError("the name is invalid: write it like postgres:17, and set each variable that it uses");
  const { images, unreadable, membersOf } = await preparation.saved();
  const found = imagesNamed(name, images);
  if (found.length === 0) {
    // The image may be in such a file, and an engine may have another version of it.
    if (unreadable.length > 0)
      throw new BadImage(unreadable.map(({ path, problem }) => `${path}: ${problem}`).join("\n"));
    return imageFromEngine(name, preparation);
  }
  const { path, manifest } = runnableOf(found, preparation.platform);
  const built = isBuilt ? await imageFromEngine(name, preparation) : undefined;
  if (typeof built === "string" && built !== manifest.digest)
    throw new BuildError(
      `${path} differs from the last build on this computer. To test that build, move this copy out of images/. To test the copy, run docker load -i ${shellWord(path)}, or the same with podman`,
    );
  if (!isCached(manifest.digest))
    await within(path, async () => unpack(name, manifest, await membersOf(path), preparation));
  return manifest.digest;
}

const saveCommand = (tool: string, name: string, folder: string): string =>
  `${tool} save -o ${shellWord(join(folder, "images", `${fileNameOf(name)}.tar`))} ${shellWord(withTag(name))}`;

const isWorking = ({ reason }: Refusal): boolean => /no such (?:image|object)|image not known/i.test(reason);

/** Compose names a built image after its folder, which may have had another name. */
function projectAdviceOf({ service, name, isBuilt }: Missing, images: SavedImages["images"]): string[] {
  const ending = `-${service}:latest`;
  const saved = images.flatMap(({ names }) => names).find((other) => other.endsWith(ending));
  if (!isBuilt || saved === undefined || !withTag(name).endsWith(ending)) return [];
  const project = basename(saved).slice(0, -ending.length);
  return [`To use ${saved}, add "name: ${project}" to the compose file, or set COMPOSE_PROJECT_NAME=${project}.`];
}

function missingText(missing: readonly Missing[], folder: string, { images }: SavedImages): string {
  const place = join(folder, "images");
  const present = images.map(
    ({ names, path }) => `${names.join(", ") || "an image without a name"} (${relative(folder, path)})`,
  );
  const commands = missing.flatMap(({ service, name, isBuilt, refusals }) => {
    const tool = (refusals.find(isWorking) ?? refusals[0])?.tool ?? "docker";
    const build = `(cd ${shellWord(folder)} && ${tool} compose build ${shellWord(service)})`;
    const fetch = isBuilt ? build : `${tool} pull ${shellWord(name)}`;
    // An archive would hide each later build from Faultline, which can ask this engine itself.
    return refusals.some(isWorking) ? [fetch] : [fetch, saveCommand(tool, name, folder)];
  });
  const needsFolder = !existsSync(place) && missing.some(({ refusals }) => !refusals.some(isWorking));
  return [
    ...missing.flatMap(({ service, name, refusals }) => [
      `the service ${service} needs the image ${name}, which is not in ${place}`,
      ...refusals.map(({ tool, reason }) => `  ${tool}: ${reason}`),
    ]),
    ...(present.length > 0 ? [`The folder has ${firstWords([...new Set(present)].join(", "), 600)}.`] : []),
    ...missing.flatMap((image) => projectAdviceOf(image, images)),
    "Faultline neither builds nor pulls images. Run:",
    ...[...(needsFolder ? [`mkdir ${shellWord(place)}`] : []), ...commands].map((command) => `  ${command}`),
  ].join("\n");
}
