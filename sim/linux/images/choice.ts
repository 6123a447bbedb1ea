/*
 * Decides which saved image a name means. It never guesses, because the verdict would be about another program.
 */

import { basename } from "node:path";
import { BuildError } from "../../go/compile/go/build-error.ts";
import type { Listed, Manifest } from "./archive/catalog.ts";
import type { Platform } from "./archive/members.ts";
import { BadImage } from "./problem.ts";

/** An image, with the path of its archive or layout. */
export type Saved = Listed & { readonly path: string };

export const archiveEnding = /\.(?:tar(?:\.(?:gz|zstd?|xz|bz2))?|tgz|tzst|oci)$/i;

/** Without a tag, `docker save` writes all images of the repository. */
export const withTag = (name: string): string => (/:[^/]*$/.test(name) ? name : `${name}:latest`);
const normalized = (name: string): string =>
  withTag(name.replace(/^(?:(?:index\.|registry-1\.)?docker\.io\/)?(?:library\/(?!.*\/))?/, ""));

/** The name of the image's archive, without an ending. */
export const fileNameOf = (name: string): string =>
  normalized(name)
    .replace(/:latest$/, "")
    .replaceAll(/[^\w.-]/g, "-");

/** Returns the images that fit the name best, on all platforms. */
export function imagesNamed(name: string, saved: readonly Saved[]): readonly Saved[] {
  const matches = rulesFor(normalized(name)).map((fits) => saved.filter(fits));
  return matches.find((images) => images.length > 0) ?? [];
}

function rulesFor(name: string): readonly ((image: Saved) => boolean)[] {
  const stemOf = ({ path }: Saved): string => basename(path).replace(archiveEnding, "");
  const digest = /(?:^|@)(sha\d+:[\da-f]{64,})$/.exec(name)?.[1];
  if (digest !== undefined) {
    // Most archives lose the digest that the registry gave to an image. The file's name then has to state it.
    return [
      (image) => image.digests.includes(digest) || ("manifest" in image && image.manifest.digest === digest),
      (image) => fileNameOf(stemOf(image)).endsWith(fileNameOf(digest)),
    ];
  }
  const [repository, tag] = [name.slice(0, name.lastIndexOf(":")), name.slice(name.lastIndexOf(":") + 1)];
  const stems = [name, repository, basename(name), basename(repository)].map(fileNameOf);
  return [
    ({ names }) => names.map(normalized).includes(name),
    // Podman and Buildah give this prefix to the images that they build.
    ({ names }) => names.map(normalized).includes(`localhost/${name}`),
    (image) => image.names.includes(tag) && stems.includes(stemOf(image)),
    (image) => image.names.length === 0 && fileNameOf(stemOf(image)) === fileNameOf(name),
  ];
}

/** Returns the one image that the simulator can run. @throws BadImage, BuildError */
export function runnableOf(
  images: readonly Saved[],
  own: Platform,
): { readonly path: string; readonly manifest: Manifest } {
  const platformOf = (image: Saved): string =>
    image.platforms.find((it) => !own.runs(it)) ?? image.platforms[0] ?? own.name;
  const platforms = [...new Set(images.map(platformOf))].sort();
  const fitting = images.filter((image) => own.runs(platformOf(image)));
  // The lowest variant in an archive runs on most processors.
  const [first, ...others] = fitting
    .filter((image) => !fitting.some((other) => other.path === image.path && platformOf(other) < platformOf(image)))
    .map((image) => {
      if ("problem" in image) throw new BadImage(`${image.path}: ${image.problem}`);
      return image;
    });
  if (first === undefined)
    throw new BuildError(
      `it is for ${platforms.join(" and ")}, but on this computer the simulator runs only ${own.name}: build or pull it with --platform ${own.name}, and save it again`,
    );
  const rival = others.find(({ manifest }) => manifest.digest !== first.manifest.digest);
  if (rival === undefined) return first;
  const both = [first, rival].map(({ path, manifest }) => `${manifest.digest.slice(0, 19)} in ${path}`);
  throw new BuildError(`two images have that name, ${both.join(" and ")}: move the outdated one out of the folder`);
}
