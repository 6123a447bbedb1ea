/*
 * Tells the tests why this machine cannot mount a FUSE file system, so that they can give a reason for their skip.
 */
import { probeServedDisks } from "../../../../chaos/drill/disk/served-disks.ts";
import { whyNot } from "../../../../chaos/drill/machine/abilities.ts";

export const whyNoFuse = whyNot(await probeServedDisks());
