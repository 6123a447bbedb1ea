/*
 * Makes the faults of a member's clock.
 */

import { type clockFaults, driftText } from "../../../plan/faults/clock.ts";
import { computed } from "../../work.ts";
import { type Makers, onMember } from "./maker.ts";

export const clockMakers: Makers<keyof typeof clockFaults> = {
  clockJump: onMember((name, { byMs }, { machines }) =>
    computed(() => {
      machines.jumpClock(name, byMs);
      return `its wall clock jumps by ${byMs} ms`;
    }),
  ),
  wrongClock: onMember((name, { byMs }, { machines, wrongClocksMs }) =>
    computed(() => {
      machines.jumpClock(name, byMs);
      wrongClocksMs.set(name, (wrongClocksMs.get(name) ?? 0) + byMs);
      return `its wall clock jumps by ${byMs} ms, until the healing`;
    }),
  ),
  clockDrift: onMember((name, { ppm }, { machines }) =>
    computed(() => {
      machines.driftClock(name, ppm);
      return `its clock ${driftText(ppm)}`;
    }),
  ),
};
