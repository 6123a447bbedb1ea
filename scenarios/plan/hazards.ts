/*
 * The legal behaviours of a real machine that a plan switches on for a simulated Go server. They are no faults: they
 * last for the whole run, and a correct server tolerates each. A plan without them keeps its earlier behaviour.
 */
import type { Random } from "../../core/index.ts";

/** In the order in which plans list them. */
export const hazardNames = ["shortReads", "silentPowerLoss", "lateBytes", "tornAppends", "narrowSyncs"] as const;
export type Hazard = (typeof hazardNames)[number];

/** What each one does, for reports. */
export const hazardTexts: { readonly [Name in Hazard]: string } = {
  shortReads: "TCP delivers some writes in two parts",
  silentPowerLoss: "a machine without power answers no packet",
  lateBytes: "bytes that were sent during a cut arrive after it",
  tornAppends: "a full disk stores the part of a write that fits",
  narrowSyncs: "fdatasync after an overwrite makes no names durable",
};

/** Each run gets about two thirds of them, because one can hide what another would show. */
export const someHazards = (random: Random): readonly Hazard[] =>
  hazardNames.filter((name) => random.fork(name).below(3) > 0);
