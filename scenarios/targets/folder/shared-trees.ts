/*
 * Groups the mounts of a folder's containers that show the same files, also if one source lies inside another.
 */

import type { Untested } from "../../verdict/untested.ts";
import type { Container, Mount } from "./container.ts";
import type { TestFolder } from "./folder.ts";

/** One mount of a tree. */
export interface TreeUse {
  readonly service: string;
  readonly isTask: boolean;
  readonly container: Container;
  readonly mount: Mount;
  /** The path of its source within the tree, or empty for all of it. */
  readonly part: string;
}

/** A volume, or a folder of this computer. */
export interface SharedTree {
  /** Undefined for a volume. It may not exist. */
  readonly realPath: string | undefined;
  readonly uses: readonly TreeUse[];
  /** A mount of the whole tree. */
  readonly whole: TreeUse;
  /** The tree lies on the disk of that mount's service, with its faults, because no other service runs beside it. */
  readonly isOwned: boolean;
}

/** Their order does not depend on the place of the folder. */
export function sharedTreesOf({ services }: Pick<TestFolder, "services">): readonly SharedTree[] {
  const all = services
    .flatMap(({ name: service, isTask = false, container }) =>
      (container?.mounts ?? []).flatMap((mount) =>
        container && mount.source ? { service, isTask, container, mount, source: mount.source } : [],
      ),
    )
    .sort((a, b) => Number(a.isTask) - Number(b.isTask) || Number(a.mount.isReadOnly) - Number(b.mount.isReadOnly));
  return all.flatMap((first) => {
    const { source } = first;
    if (all.find((it) => it.source === source) !== first || all.some((it) => source.startsWith(`${it.source}/`)))
      return [];
    const whole = { ...first, part: "" };
    const uses = all
      .filter((it) => `${it.source}/`.startsWith(`${source}/`))
      .map((it) => (it === first ? whole : { ...it, part: it.source.slice(source.length) }));
    const realPath = source.startsWith("/") ? source : undefined;
    // No test changes a file such as /etc/localtime.
    const isFixed = /^\/(?:usr|etc|s?bin|lib\w*)(?:\/|$)/.test(source) && uses.every((it) => it.mount.isReadOnly);
    if (isFixed || (realPath === undefined && uses.length === 1)) return [];
    return { realPath, uses, whole, isOwned: uses.every((it) => it.isTask || it.service === whole.service) };
  });
}

/** The writable mounts that several services have, as "web:/uploads". */
export const sharedPlacesOf = (folder: Pick<TestFolder, "services">): string[] =>
  sharedTreesOf(folder)
    .flatMap(({ uses, isOwned }) => (isOwned ? [] : uses))
    .flatMap(({ service, isTask, mount }) => (isTask || mount.isReadOnly ? [] : `${service}:${mount.path}`));

export function untestedOfSharing(folder: Pick<TestFolder, "services">): Untested[] {
  const places = sharedPlacesOf(folder).join(", ");
  const reason =
    "several services share these files, so no write fails or is lost there; if none needs the writes of another, set sharedVolumes=copies";
  return places ? [{ kind: "fault", name: `of the disk at ${places}`, reason, isLasting: true }] : [];
}
