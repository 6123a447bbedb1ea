/*
 * The kinds of faults, one row each, in the order of reports. Faults that a node cannot distinguish have the same kind.
 * Results count kinds, and users select and exclude faults by these names.
 */

interface KindRow {
  readonly meaning: string;
  /** When a test folder gets it: in its rounds, or also at its points. The setting `except` takes these kinds. */
  readonly folders: "points" | "rounds" | "never";
  /** Whether a drill makes it on an operator's own nodes. "allow": only with that entry in the nodes file. */
  readonly nodes: "always" | "allow" | "never";
  /** Names the only targets that get it, for the error of another target. */
  readonly home?: string;
}

const ofServices = "only the services of a test folder get it";
const ofPrograms = {
  folders: "never",
  nodes: "never",
  home: "only the clients of etcd get it, in simulate and faultline run",
} as const;

const ofCores = { folders: "never", nodes: "never", home: "only a store file with a core gets it" } as const;

const rows = {
  kill: { meaning: "a node is killed", folders: "points", nodes: "always" },
  powerLoss: { meaning: "a node is killed and can lose unsynced data", folders: "points", nodes: "allow" },
  shutDown: { meaning: "a node gets SIGTERM", folders: "points", nodes: "always" },
  pause: { meaning: "a node is paused", folders: "points", nodes: "always" },
  stall: { meaning: "a thread or goroutine sleeps at one place", folders: "rounds", nodes: "never" },
  partition: { meaning: "nodes cannot reach each other", folders: "points", nodes: "always" },
  peerPartition: { meaning: "only the commands reach a service", folders: "points", nodes: "never", home: ofServices },
  cutOneWay: { meaning: "a link works in only one direction", folders: "rounds", nodes: "always" },
  clogLinks: { meaning: "the links of a node hold all messages back", folders: "rounds", nodes: "never" },
  slowLinks: { meaning: "links delay or lose messages", folders: "rounds", nodes: "always" },
  lagConnections: { meaning: "open connections hold their data back", folders: "rounds", nodes: "never" },
  silenceConnections: { meaning: "open connections drop their data", folders: "never", nodes: "never" },
  lostReply: {
    meaning: "one connection breaks, such as before its reply arrives",
    folders: "points",
    nodes: "never",
    home: "only store files, the services of a test folder and the clients of etcd get it",
  },
  lateRequest: { meaning: "one connection holds a request back", folders: "points", nodes: "never", home: ofServices },
  dropClient: {
    meaning: "a client leaves during a call",
    folders: "never",
    nodes: "never",
    home: "only the client of a store file gets it",
  },
  lostMessage: { meaning: "a single message is lost", ...ofCores },
  lateMessage: { meaning: "a single message arrives late, behind later ones", ...ofCores },
  repeatedMessage: { meaning: "a single message of a node arrives twice", ...ofCores },
  repeatedRequest: { meaning: "the request of a client arrives twice", ...ofCores },
  slowDisk: { meaning: "calls to a disk take longer", folders: "rounds", nodes: "never" },
  failedWrite: { meaning: "a change of a file fails", folders: "points", nodes: "never" },
  failedSync: { meaning: "a sync fails", folders: "points", nodes: "never" },
  failedRead: {
    meaning: "a read of a file fails",
    folders: "points",
    nodes: "never",
    home: "only the commands of a crash test get it",
  },
  fullDisk: { meaning: "a disk is full", folders: "points", nodes: "never" },
  lostDisk: { meaning: "a disk is emptied or replaced with an old copy", folders: "never", nodes: "allow" },
  damageDisk: { meaning: "stored data is damaged", folders: "never", nodes: "never" },
  clockAhead: { meaning: "a clock jumps ahead", folders: "points", nodes: "allow" },
  clockBack: { meaning: "a clock jumps back", folders: "points", nodes: "allow" },
  clockDrift: { meaning: "a clock runs fast or slow", folders: "never", nodes: "never" },
  membership: { meaning: "an operator adds, removes or promotes members", folders: "never", nodes: "never" },
  transferLeader: { meaning: "an operator transfers leadership", folders: "never", nodes: "never" },
  defragment: { meaning: "an operator defragments a member", folders: "never", nodes: "never" },
  changeRelease: { meaning: "an operator upgrades or downgrades members", folders: "never", nodes: "never" },
  failpoint: { meaning: "a member panics or sleeps at a failpoint", folders: "never", nodes: "never" },
  operation: { meaning: "an operator runs an operation of the store file", folders: "never", nodes: "never" },
  longOutage: {
    meaning: "a node is away for over a minute",
    folders: "rounds",
    nodes: "never",
    home: "only the searches of store files and of test folders have it",
  },
  cutOff: { meaning: "the messages of a client are held back", ...ofPrograms },
  disconnect: { meaning: "the connections of a client break, and new ones are refused", ...ofPrograms },
  slowClient: { meaning: "the messages of a client take longer", ...ofPrograms },
  killProcess: { meaning: "a process of a client program is killed", ...ofPrograms },
  pauseProcess: { meaning: "a process of a client program is paused", ...ofPrograms },
  stallProcess: { meaning: "goroutines of a client program sleep at some places", ...ofPrograms },
  compact: { meaning: "an operator compacts at the current revision", ...ofPrograms },
} as const satisfies { readonly [kind: string]: KindRow };

/** The name under which a result counts a fault. */
export type CountedKind = keyof typeof rows;
/** The kinds whose rows have these values. */
export type KindWith<Values extends Partial<KindRow>> = {
  [Kind in CountedKind]: (typeof rows)[Kind] extends Values ? Kind : never;
}[CountedKind];

export const kindTable: { readonly [Kind in CountedKind]: KindRow } = rows;
export const isKind = (name: string): name is CountedKind => Object.hasOwn(rows, name);
export const allKinds: readonly CountedKind[] = Object.keys(rows).filter(isKind);
