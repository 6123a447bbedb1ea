/*
 * Chooses the files that lie below the disk of a service.
 */

import type { Container } from "../../../../scenarios/folder/container.ts";
import { openImage } from "../../images/image.ts";
import type { Machine } from "../../machine/machine.ts";
import { containerRootOf } from "../../native/files/container-root.ts";
import { hostRootOf } from "../../native/files/host-root.ts";
import { giveRoot } from "../../native/files/root.ts";
import type { Shell } from "./commands.ts";

/** Call it after `setUpMachine`. @param container undefined: the service sees the files of this computer */
export function setUpRoot(machine: Machine, container: Container | undefined, { project, times }: Shell): void {
  if (container !== undefined)
    giveRoot(machine, containerRootOf(container, openImage(container.image.digest).root, times));
  else giveRoot(machine, hostRootOf(project, times));
}
