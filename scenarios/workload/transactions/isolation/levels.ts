/*
 * The levels of isolation, and the anomalies that each forbids.
 *
 * Source: Adya, "Weak Consistency" (1999), chapters 3 and 4.
 */

/** Each level forbids all that the earlier ones forbid. */
export const isolationLevels = ["read-committed", "snapshot-isolation", "serializable", "strict-serializable"] as const;
export type IsolationLevel = (typeof isolationLevels)[number];

export const rankOf = (level: IsolationLevel): number => isolationLevels.indexOf(level);

/** By rule: the weakest level that forbids the anomaly, and its usual name. */
export const anomalies = {
  "invented-value": ["read-committed", "data appeared that no client wrote"],
  "repeated-item": ["read-committed", "a write took effect twice"],
  "incompatible-order": ["read-committed", "incompatible order of appends"],
  "internal-read": ["read-committed", "a read contradicts its own transaction"],
  "write-cycle": ["read-committed", "write cycle (G0)"],
  "aborted-read": ["read-committed", "aborted read (G1a)"],
  "intermediate-read": ["read-committed", "intermediate read (G1b)"],
  "circular-flow": ["read-committed", "circular information flow (G1c)"],
  "lost-update": ["snapshot-isolation", "lost update (P4)"],
  "non-repeatable-read": ["snapshot-isolation", "non-repeatable read (P2)"],
  "read-skew": ["snapshot-isolation", "read skew (G-single)"],
  "fractured-read": ["snapshot-isolation", "fractured read"],
  "long-fork": ["snapshot-isolation", "long fork (G-nonadjacent)"],
  "nonadjacent-cycle": ["snapshot-isolation", "cycle of missed writes (G-nonadjacent)"],
  "write-skew": ["serializable", "write skew (G2-item)"],
  "real-time-cycle": ["strict-serializable", "transactions contradict real time"],
} as const satisfies { readonly [rule: string]: readonly [IsolationLevel, string] };

export type IsolationRule = keyof typeof anomalies;
