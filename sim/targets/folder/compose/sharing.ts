/*
 * Decides with which files the mounts with a common source begin: those of an image, or as copies those of a task.
 */

import type { Mount } from "../../../../scenarios/targets/folder/container.ts";
import { type ComposeMachine, orderOf } from "./machines.ts";
import type { SourcedMount } from "./mounts.ts";

interface Use extends SourcedMount {
  readonly name: string;
  /** The tasks that have ended before its container starts. */
  readonly earlier: ReadonlySet<string>;
  /** It is higher than that of each service for which it waits. */
  readonly rank: number;
  /** The digest of the image whose files it would copy into an empty volume. */
  readonly filling: string | undefined;
}

/** What the mounts of all machines depend on. */
export interface Sharing {
  mountsOf(machine: ComposeMachine): readonly SourcedMount[];
  /** The digest of its image, if that has files below the path. */
  imageWithFiles(machine: ComposeMachine, path: string): string | undefined;
}

/** Returns the mounts of each machine. */
export function sharedMountsOf(
  machines: readonly ComposeMachine[],
  sharing: Sharing,
): ReadonlyMap<string, readonly Mount[]> {
  const uses = machines.flatMap((machine) => {
    const order = awaitedBy(machine, machines);
    return sharing.mountsOf(machine).map(({ mount, ...rest }): Use => {
      const filling =
        mount.type === "volume" && mount.copiesImage ? sharing.imageWithFiles(machine, mount.path) : undefined;
      return { ...rest, ...order, mount, name: machine.name, filling };
    });
  });
  uses.sort((a, b) => a.rank - b.rank);
  return new Map(
    machines.map(({ name }) => [name, uses.filter((it) => it.name === name).map((use) => withSharing(use, uses))]),
  );
}

function awaitedBy(machine: ComposeMachine, all: readonly ComposeMachine[]): Pick<Use, "earlier" | "rank"> {
  const [awaited, tasks] = [new Set([machine]), new Set<string>()];
  for (const each of awaited) {
    for (const { name, until } of orderOf(each, all).after ?? []) {
      if (until === "done") tasks.add(name);
      for (const other of all) if (other.name === name) awaited.add(other);
    }
  }
  return { earlier: tasks, rank: awaited.size };
}

function withSharing(use: Use, all: readonly Use[]): Mount {
  const { mount, source, earlier } = use;
  if (source === undefined) return mount;
  const twins = all.filter((it) => it !== use && it.source === source);
  const [task] = twins
    .filter((it) => earlier.has(it.name) && !it.mount.isReadOnly)
    .sort((a, b) => b.earlier.size - a.earlier.size);
  // Docker fills a volume once, from the first container whose image has files there.
  const first = all.find((it) => it.source === source && it.filling !== undefined);
  const filledFrom = first?.filling !== undefined && first !== use && { digest: first.filling, path: first.mount.path };
  return {
    ...mount,
    ...(filledFrom && { filledFrom }),
    ...(task && { preparedBy: { service: task.name, path: task.mount.path } }),
    source,
  };
}
