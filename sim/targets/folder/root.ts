/*
 * Chooses the files that lie below the disk of a service.
 */

import type { Container } from "../../../scenarios/targets/folder/container.ts";
import { containerRootOf } from "../../linux/files/container-root.ts";
import { hostRootOf } from "../../linux/files/host-root.ts";
import { giveRoot } from "../../linux/files/root.ts";
import { openImage } from "../../linux/images/image.ts";
import type { Machine } from "../../machine/machine.ts";
import type { Shell } from "./commands.ts";

/** Call it after `setUpMachine`. @param container undefined: the service sees the files of this computer */
export function setUpRoot(machine: Machine, container: Container | undefined, { project, times }: Shell): void {
  if (container !== undefined)
    giveRoot(machine, containerRootOf(container, openImage(container.image.digest).root, times));
  else giveRoot(machine, hostRootOf(project, times));
}
