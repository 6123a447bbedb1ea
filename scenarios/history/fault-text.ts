/*
 * Describes a flag that a drill had to drop or rename.
 */
import type { FlagEvent } from "./history.ts";

export const flagText = ({ given, passed, program }: Omit<FlagEvent, "type" | "atMs">): string =>
  passed === undefined ? `${program} runs without ${given}` : `${program} gets ${passed} instead of ${given}`;
