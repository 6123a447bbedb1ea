/*
 * The volumes, bind mounts, secrets and configurations of a service, as the mounts of its machine.
 */

import { constants, existsSync, realpathSync, statSync } from "node:fs";
import { posix } from "node:path";
import { UsageError } from "../../../../reports/host/exit-code.ts";
import { mayAccess } from "../../../../reports/host/paths.ts";
import type { Mount } from "../../../../scenarios/targets/folder/container.ts";
import { type ComposeProject, type ComposeService, noLimits, type OnIgnored } from "./keys.ts";
import type { ComposeMachine } from "./machines.ts";

/** What the services of one file share. */
export interface ComposeContext {
  readonly project: ComposeProject;
  /** Returns the absolute path of a file that the project names. */
  readonly pathOf: (source: string) => string;
  readonly variableOf: (name: string) => string | undefined;
  readonly onIgnored: OnIgnored;
  /** Takes a likely mistake, which the user must see before the first run. */
  readonly onNote: (note: string) => void;
}

/** Under Docker, mounts with one source show the same files. A source is a path, or describes a volume. */
export interface SourcedMount {
  readonly mount: Mount;
  readonly source?: string;
}

type Volume = NonNullable<ComposeService["volumes"]>[number];

/** Parents come first. @param declaredBy returns the volumes of a service's image @throws UsageError */
export function mountsOf(
  { key, name, service }: ComposeMachine,
  context: ComposeContext,
  declaredBy: (key: string) => readonly string[],
): readonly SourcedMount[] {
  const volumesOf = (owner: string, visited: readonly string[]): SourcedMount[] => {
    const found = visited.includes(owner) ? undefined : context.project.services?.[owner];
    if (found === undefined)
      throw new UsageError(`services.${key}.volumes_from: it names no other service; use a named volume`);
    const own = (volume: Volume) => volumeOf(volume, owner === key ? name : owner, context);
    const inherited = (found.volumes_from ?? []).flatMap((entry) =>
      volumesOf(entry.replace(/:r[ow]$/, ""), [...visited, owner]).map((it) =>
        entry.endsWith(":ro") ? { ...it, mount: { ...it.mount, isReadOnly: true } } : it,
      ),
    );
    return [
      ...declaredBy(owner).map((target) => own({ type: "volume", target })),
      ...inherited,
      ...(found.volumes ?? []).map(own),
    ];
  };
  const others = [
    ...(service.tmpfs ?? []).map((entry) => tmpfsOf(entry, context)),
    ...grantsOf(service, "configs", context),
    ...grantsOf(service, "secrets", context),
  ];
  const byPath = new Map(
    [...volumesOf(key, []), ...others.map((mount) => ({ mount }))].map((it) => [it.mount.path, it]),
  );
  if (byPath.has("/")) throw new UsageError(`${key} has a mount at /, which would hide its image; choose another path`);
  return [...byPath.values()].sort((a, b) => (a.mount.path < b.mount.path ? -1 : 1));
}

const permissionsOf = (mode: string | number): number => (typeof mode === "number" ? mode : Number.parseInt(mode, 8));

function volumeOf(volume: Volume, owner: string, { project, pathOf, onIgnored, onNote }: ComposeContext): SourcedMount {
  const { type, source: written = "", tmpfs: { mode } = {} } = volume;
  const place = { path: posix.resolve("/", volume.target), isReadOnly: volume.read_only === true };
  if (type === "tmpfs")
    return { mount: { ...place, type, ...(mode !== undefined && { permissions: permissionsOf(mode) }) } };
  if (type === "volume") {
    const { volumes = {} } = project;
    const name = volumes[written]?.name;
    const first = Object.keys(volumes).find((other) => name !== undefined && volumes[other]?.name === name) ?? written;
    return {
      mount: { ...place, type, copiesImage: !volume.volume?.nocopy },
      source: `the volume ${first || `${place.path} of ${owner}`}`,
    };
  }
  const source = pathOf(written);
  if (existsSync(source) || volume.bind === undefined || volume.bind.create_host_path === false) {
    const realPath = realPathOf(source, `${owner} mounts`);
    return { mount: { ...place, type, realPath }, source: realPath };
  }
  onNote(`${source} does not exist, so its mount is an empty folder`);
  onIgnored(`volumes (${place.path})`, "the source of the bind mount does not exist, so it is an empty folder");
  return { mount: { ...place, type: "volume", copiesImage: false }, source: withoutLinks(source) };
}

const withoutLinks = (path: string): string =>
  existsSync(path) ? realpathSync(path) : posix.join(withoutLinks(posix.dirname(path)), posix.basename(path));

function realPathOf(source: string, subject: string): string {
  if (!existsSync(source))
    throw new UsageError(`${subject} ${source}, which does not exist; create it, or correct the path`);
  const status = statSync(source);
  if (!(status.isFile() || status.isDirectory()) || !mayAccess(source, constants.R_OK))
    throw new UsageError(
      `${subject} ${source}, which is no file or folder that you can read; change its mode, or move it aside`,
    );
  return realpathSync(source);
}

function tmpfsOf(entry: string, { onIgnored }: ComposeContext): Mount {
  const [path = "", ...options] = entry.split(/[:,]/);
  const { mode, uid, gid } = Object.fromEntries(options.map((option) => option.split("=")));
  for (const option of options.filter((it) => !/^(?:r[ow]|exec|mode=[0-7]+|[ug]id=\d+)$/.test(it))) {
    if (/^(?:mode|[ug]id)\b/.test(option))
      throw new UsageError(`tmpfs ${entry}: ${option} has no valid number; correct it`);
    onIgnored(`tmpfs.${option.replace(/=.*/, "")}`, noLimits);
  }
  return {
    type: "tmpfs",
    path: posix.resolve("/", path),
    isReadOnly: options.includes("ro"),
    ...(mode && { permissions: permissionsOf(mode) }),
    ...(uid && { uid: Number(uid) }),
    ...(gid && { gid: Number(gid) }),
  };
}

/** Compose binds a file as it is, so the owner and the mode apply only to a text. */
function grantsOf(service: ComposeService, kind: "secrets" | "configs", context: ComposeContext): Mount[] {
  return (service[kind] ?? []).map(({ source, target, uid = 0, gid = 0, mode = 0o444 }) => {
    const { file, environment, content }: NonNullable<ComposeProject["configs"]>[string] =
      context.project[kind]?.[source] ?? {};
    const place = {
      path: posix.resolve(kind === "secrets" ? "/run/secrets" : "/", target || source),
      isReadOnly: true,
    };
    if (file !== undefined)
      return { ...place, type: "bind", realPath: realPathOf(context.pathOf(file), `${kind}.${source} names`) };
    const text = environment === undefined ? content : context.variableOf(environment);
    if (text === undefined)
      throw new UsageError(
        `${kind}.${source} has no value; ${environment ? `set ${environment} in your shell or in .env` : "give it a file"}`,
      );
    return { ...place, type: "text", text, permissions: permissionsOf(mode), uid: Number(uid), gid: Number(gid) };
  });
}
