/*
 * The levels of isolation, and the anomalies that each forbids.
 *
 * Source: Adya, "Weak Consistency" (1999), chapters 3 and 4; Daudjee and Salem, "Lazy Database Replication with Snapshot
 * Isolation" (2006), for the strong levels.
 */

/** In both lists, each entry demands all that the earlier ones demand. */
const isolations = ["read-committed", "snapshot-isolation", "serializable"] as const;
const orders = ["any", "session", "real-time"] as const;

/** What a level demands. */
export interface Level {
  readonly isolation: (typeof isolations)[number];
  /** A transaction must follow those that had returned before its call: none of them, those of its client, or all. */
  readonly order: (typeof orders)[number];
}

/** No level implies a later one. */
export const levels = {
  "read-committed": { isolation: "read-committed", order: "any" },
  "strong-session-read-committed": { isolation: "read-committed", order: "session" },
  "strong-read-committed": { isolation: "read-committed", order: "real-time" },
  "snapshot-isolation": { isolation: "snapshot-isolation", order: "any" },
  "strong-session-snapshot-isolation": { isolation: "snapshot-isolation", order: "session" },
  "strong-snapshot-isolation": { isolation: "snapshot-isolation", order: "real-time" },
  serializable: { isolation: "serializable", order: "any" },
  "strong-session-serializable": { isolation: "serializable", order: "session" },
  "strict-serializable": { isolation: "serializable", order: "real-time" },
} as const satisfies { readonly [name: string]: Level };

export type IsolationLevel = keyof typeof levels;
export const isolationLevels = Object.keys(levels) as readonly IsolationLevel[];

/** Other names in Jepsen's tests. Adya's repeatable read differs from serializability only for reads of predicates. */
const aliases = { "repeatable-read": "serializable", "strong-serializable": "strict-serializable" } as const;

/** What a user may call the level of a recorded history. */
export type LevelName = IsolationLevel | keyof typeof aliases;
export const levelNames = [...isolationLevels, ...Object.keys(aliases)];

const isAlias = (name: LevelName): name is keyof typeof aliases => name in aliases;

/** Resolves an alias. */
export const levelNamed = (name: LevelName): IsolationLevel => (isAlias(name) ? aliases[name] : name);

/** Whether each history that meets `level` also meets `other`. */
export function implies(level: IsolationLevel, other: IsolationLevel): boolean {
  const [a, b] = [levels[level], levels[other]];
  return (
    isolations.indexOf(a.isolation) >= isolations.indexOf(b.isolation) &&
    orders.indexOf(a.order) >= orders.indexOf(b.order)
  );
}

/** The levels that a report names: the promised one, and the four best known. */
export const levelsBeside = (promised: IsolationLevel): IsolationLevel[] =>
  isolationLevels.filter((it) => it === promised || levels[it].order === "any" || it === "strict-serializable");

/** By rule: the weakest level that forbids each form of the anomaly, and its usual name. */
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
  "unexplained-reads": ["strict-serializable", "no order of the transactions explains their reads"],
  "session-cycle": ["strong-session-serializable", "transactions contradict the order of a client"],
  "real-time-cycle": ["strict-serializable", "transactions contradict real time"],
} as const satisfies { readonly [rule: string]: readonly [IsolationLevel, string] };

export type IsolationRule = keyof typeof anomalies;
