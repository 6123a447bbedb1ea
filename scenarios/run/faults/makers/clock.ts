/*
 * Makes the faults of a member's clock.
 */

import type { clockFaults } from "../../../plan/faults/clock.ts";
import { computed } from "../../work.ts";
import { type Makers, onMember } from "./maker.ts";

export const clockMakers: Makers<keyof typeof clockFaults> = {
  clockJump: onMember((name, { byMs }, { machines }) =>
    computed(() => {
      machines.jumpClock(name, byMs);
      return `its wall clock jumps by ${byMs} ms`;
    }),
  ),
  clockDrift: onMember((name, { ppm }, { machines }) =>
    computed(() => {
      machines.driftClock(name, ppm);
      return `its clock runs ${ppm} ppm faster`;
    }),
  ),
};
