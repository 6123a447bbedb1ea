/*
 * Describes, for `faultline list checks`, the results that have no row in drive/checks/table.ts: those about the run
 * itself, and those of the core's simulator, etcd's API, runbooks, programs and recorded histories.
 */

/** "simulator": with Faultline's core. "server simulator": with a store file or a stock etcd. "etcd simulator": only with a stock etcd. */
type Checker =
  | "simulator"
  | "server simulator"
  | "etcd simulator"
  | "drill"
  | "runbook"
  | "program"
  | "check"
  | "report";

interface FurtherCheck {
  /** What holds if it passes, in one sentence. */
  readonly meaning: string;
  readonly addedBy: readonly Checker[];
}

/** The commands that make a check of the table too, apart from simulated servers and drills. */
export const otherCheckers: { readonly [name: string]: readonly Checker[] } = {
  "final-reads": ["simulator", "runbook", "check"],
  "members-stay-up": ["runbook"],
  assertions: ["program"],
};

export const furtherChecks: { readonly [name: string]: FurtherCheck } = {
  invariants: { meaning: "The internal state of the members satisfies Raft's invariants.", addedBy: ["simulator"] },
  crashes: { meaning: "No member crashes. It replaces invariants with --without-invariants.", addedBy: ["simulator"] },
  rules: { meaning: "No step of a small scope breaks one of its rules.", addedBy: ["simulator"] },
  repeatable: {
    meaning: "With --verify, two runs of a plan agree in every event.",
    addedBy: ["simulator", "server simulator"],
  },
  commands: {
    meaning: "Each command of a folder ends with exit code 0, unless a fault excuses it.",
    addedBy: ["server simulator", "drill"],
  },
  faults: {
    meaning: "A planned fault had an observed effect, and none was ignored.",
    addedBy: ["simulator", "server simulator", "drill"],
  },
  evidence: {
    meaning: "A check has judged something, and no required check, test or file was left out.",
    addedBy: ["simulator", "server simulator", "drill", "program", "check"],
  },
  "run-complete": {
    meaning: "The run reached the end of its plan.",
    addedBy: ["simulator", "server simulator", "drill", "runbook"],
  },
  flags: { meaning: "The members had all flags that the user gave.", addedBy: ["etcd simulator", "drill"] },
  "faults-take-effect": { meaning: "The commands of a nodes file have their effect.", addedBy: ["drill"] },
  situations: {
    meaning: "The run met the situations that its scenario is about.",
    addedBy: ["server simulator", "drill"],
  },
  learners: { meaning: "Every learner catches up after all faults have ended.", addedBy: ["drill"] },
  responses: { meaning: "Each response can be decoded, and ends once it has begun.", addedBy: ["drill"] },
  exercises: {
    meaning: "Each exercise gets the right answers, and members agree on all replicated state.",
    addedBy: ["etcd simulator", "drill"],
  },
  "lock-service": {
    meaning: "The server's Lock service grants one turn at a time, and none to a revoked lease.",
    addedBy: ["drill"],
  },
  "election-service": { meaning: "The server's Election service grants one turn at a time.", addedBy: ["drill"] },
  steps: { meaning: "Each step of the procedure gives the expected answer.", addedBy: ["runbook"] },
  "no-failed-request": { meaning: "No request of a client fails during the procedure.", addedBy: ["runbook"] },
  program: { meaning: "The program under test does not fail.", addedBy: ["program"] },
  set: { meaning: "A set of a Jepsen history has all known elements, and only added ones.", addedBy: ["check"] },
  counter: { meaning: "A counter of a Jepsen history stays within the bounds of its adds.", addedBy: ["check"] },
  bank: { meaning: "The accounts of a Jepsen history keep their total, and none is negative.", addedBy: ["check"] },
  files: { meaning: "The directory of the run is complete.", addedBy: ["report"] },
};
