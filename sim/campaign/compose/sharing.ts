/*
 * Decides what happens to mounts with a common source. A task can hand its files to the services that wait for its end.
 * Containers that run at the same time can only read common files.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { UsageError } from "../../../reports/exit-code.ts";
import { composeNameIn } from "../../../reports/files/folder-target.ts";
import { isBelow } from "../../../reports/paths.ts";
import type { Mount } from "../../../scenarios/folder/container.ts";
import { type ComposeMachine, orderOf } from "./machines.ts";
import type { SourcedMount } from "./mounts.ts";

interface Use extends SourcedMount {
  readonly name: string;
  /** The tasks that have ended before its container starts. */
  readonly earlier: ReadonlySet<string>;
}

/**
 * Returns the mounts of each machine. Services share an empty volume to exchange data, so that is refused at once.
 * Shared scripts and settings often only lack `:ro`, so a run watches those for writes.
 *
 * @throws UsageError
 */
export function sharedMountsOf(
  machines: readonly ComposeMachine[],
  mountsOf: (machine: ComposeMachine) => readonly SourcedMount[],
): ReadonlyMap<string, readonly Mount[]> {
  const uses = machines.flatMap((machine) => {
    const earlier = tasksBefore(machine, machines);
    return mountsOf(machine).map((it): Use => ({ ...it, name: machine.name, earlier }));
  });
  return new Map(
    machines.map(({ name }) => [name, uses.filter((it) => it.name === name).map((use) => withSharing(use, uses))]),
  );
}

function tasksBefore(machine: ComposeMachine, all: readonly ComposeMachine[]): ReadonlySet<string> {
  const [awaited, tasks] = [new Set([machine]), new Set<string>()];
  for (const each of awaited) {
    for (const { name, until } of orderOf(each, all).after ?? []) {
      if (until === "done") tasks.add(name);
      for (const other of all) if (other.name === name) awaited.add(other);
    }
  }
  return tasks;
}

function withSharing(use: Use, all: readonly Use[]): Mount {
  const { name, mount, source, earlier } = use;
  if (source === undefined) return mount;
  const twins = all.filter((it) => it !== use && it.source === source);
  const [task] = twins
    .filter((it) => earlier.has(it.name) && !it.mount.isReadOnly)
    .sort((a, b) => b.earlier.size - a.earlier.size);
  const others = mount.isReadOnly
    ? []
    : all.filter((it) => it !== use && !earlier.has(it.name) && !(twins.includes(it) && it.earlier.has(name)));
  const twin = others.find((it) => twins.includes(it));
  if (twin !== undefined && task === undefined && beginsEmpty(mount))
    throw new UsageError(
      `${name} can write ${source}, which ${twin.name} also mounts at ${twin.mount.path}, but the simulator has no shared volumes; give each its own, or let one prepare the files, and the other wait with service_completed_successfully`,
    );
  // `./data:/data` beside `.:/app` is common, and the mount of a whole project is meant for its code.
  const shares = others.flatMap((it) =>
    it.source !== undefined && (isBelow(it.source, source) || (isBelow(source, it.source) && !isProject(it.source)))
      ? { service: it.name, part: it.source.slice(source.length) }
      : [],
  );
  return {
    ...mount,
    ...(task && { preparedBy: { service: task.name, path: task.mount.path } }),
    ...(shares.length > 0 && { shares }),
  };
}

const isProject = (path: string): boolean => composeNameIn(path) !== undefined || existsSync(join(path, ".git"));

const beginsEmpty = (mount: Mount): boolean =>
  mount.type !== "bind" ||
  (statSync(mount.realPath).isDirectory() && readdirSync(mount.realPath).every((name) => /^\.(?:git|keep)/.test(name)));
