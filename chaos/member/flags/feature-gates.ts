/*
 * Reads feature gates: --feature-gates A=true,B=false, and the separate flags that some features had before.
 */
import { listOf } from "./urls.ts";

export type FeatureName = keyof typeof rows;
export type Features = { readonly [Name in FeatureName]: boolean };

interface Row {
  readonly standard: boolean;
  readonly stage: "alpha" | "beta";
  /** False: the feature has a fixed state here, and other values cause a warning. */
  readonly canChange: boolean;
}

const rows = {
  CompactHashCheck: { standard: false, stage: "alpha", canChange: true },
  FastLeaseKeepAlive: { standard: true, stage: "beta", canChange: true },
  InitialCorruptCheck: { standard: false, stage: "alpha", canChange: true },
  LeaseCheckpoint: { standard: false, stage: "alpha", canChange: true },
  LeaseCheckpointPersist: { standard: false, stage: "alpha", canChange: true },
  PriorityRequest: { standard: false, stage: "alpha", canChange: true },
  SetMemberLocalAddr: { standard: false, stage: "alpha", canChange: false },
  StopGRPCServiceOnDefrag: { standard: false, stage: "alpha", canChange: false },
  TxnModeWriteWithSharedBuffer: { standard: true, stage: "beta", canChange: false },
} satisfies { readonly [name: string]: Row };

/** Lists all features with their state. Features that are not in `on` have their default. */
export const featureStates = (
  on: Partial<Features>,
): readonly { readonly name: string; readonly stage: string; readonly enabled: boolean }[] =>
  (Object.entries(rows) as [FeatureName, Row][]).map(([name, { stage, standard }]) => ({
    name,
    stage,
    enabled: on[name] ?? standard,
  }));

const isFeature = (name: string): name is FeatureName => Object.hasOwn(rows, name);

/**
 * @param gates value of --feature-gates
 * @param switches values of the separate flags, if set explicitly
 * @returns the features, or an error message
 */
export function readFeatures(
  gates: string,
  switches: { readonly [Name in FeatureName]?: boolean | undefined },
): Features | string {
  const asked = new Map<FeatureName, boolean>();
  for (const [name, value] of Object.entries(switches)) {
    if (value !== undefined && isFeature(name)) asked.set(name, value);
  }
  for (const item of listOf(gates)) {
    const [name = "", value = ""] = item.split("=");
    if (value !== "true" && value !== "false") return `invalid value of ${name}: ${value}, it must be true or false`;
    if (name === "AllAlpha" || name === "AllBeta") {
      const stage = name === "AllAlpha" ? "alpha" : "beta";
      const names = Object.keys(rows).filter((other) => isFeature(other) && rows[other].stage === stage);
      // A group does not change features that were set explicitly, nor those with a fixed state.
      for (const other of names) {
        if (isFeature(other) && rows[other].canChange && !asked.has(other)) asked.set(other, value === "true");
      }
    } else if (isFeature(name)) asked.set(name, value === "true");
    else return `unrecognized feature gate: ${name}`;
  }
  const of = (name: FeatureName): boolean =>
    rows[name].canChange ? (asked.get(name) ?? rows[name].standard) : rows[name].standard;
  if (of("LeaseCheckpointPersist") && !of("LeaseCheckpoint")) {
    return "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint";
  }
  return {
    CompactHashCheck: of("CompactHashCheck"),
    FastLeaseKeepAlive: of("FastLeaseKeepAlive"),
    InitialCorruptCheck: of("InitialCorruptCheck"),
    LeaseCheckpoint: of("LeaseCheckpoint"),
    LeaseCheckpointPersist: of("LeaseCheckpointPersist"),
    PriorityRequest: of("PriorityRequest"),
    SetMemberLocalAddr: of("SetMemberLocalAddr"),
    StopGRPCServiceOnDefrag: of("StopGRPCServiceOnDefrag"),
    TxnModeWriteWithSharedBuffer: of("TxnModeWriteWithSharedBuffer"),
  };
}

/** Warns about features in --feature-gates whose state cannot be changed here. */
export const ignoredFeatures = (gates: string): string[] =>
  gates.split(",").flatMap((item) => {
    const [name = "", value = ""] = item.trim().split("=");
    if (!isFeature(name) || rows[name].canChange || value === String(rows[name].standard)) return [];
    return [`--feature-gates=${name}=${value} has no effect: this member has only ${name}=${rows[name].standard}`];
  });
