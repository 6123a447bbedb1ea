/*
 * The checks that no plan requests: a world or a command adds them to those of all.ts. `faultline list checks` prints them.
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

/** The checks that fail if nodes stop working without a crash. */
export const haltChecks: readonly string[] = ["progress", "final-reads", "majority", "restarts"];

export const furtherChecks: { readonly [name: string]: FurtherCheck } = {
  "final-reads": {
    meaning: "Every member answers after all faults have ended.",
    addedBy: ["simulator", "server simulator", "drill", "runbook", "check"],
  },
  invariants: { meaning: "The internal state of the members satisfies Raft's invariants.", addedBy: ["simulator"] },
  crashes: { meaning: "No member crashes. It replaces invariants with --without-invariants.", addedBy: ["simulator"] },
  rules: { meaning: "No step of a small scope breaks one of its rules.", addedBy: ["simulator"] },
  repeatable: {
    meaning: "With --verify, two runs of a plan agree in every event.",
    addedBy: ["simulator", "server simulator"],
  },
  "members-stay-up": {
    meaning: "No member ends by itself, for example with a panic.",
    addedBy: ["server simulator", "drill", "runbook"],
  },
  "member-logs": {
    meaning: "No member logs an error that no client sees, such as a survived panic or a loss of state.",
    addedBy: ["server simulator", "drill"],
  },
  assertions: {
    meaning: "A Go program breaks none of its own assertions, which it makes with Antithesis' SDK.",
    addedBy: ["server simulator", "drill", "program"],
  },
  majority: {
    meaning: "Connected nodes that no fault disturbs take writes, also before the healing.",
    addedBy: ["server simulator", "drill"],
  },
  restarts: {
    meaning: "After the healing, each node is ready again when it is killed and started.",
    addedBy: ["server simulator", "drill"],
  },
  idle: {
    meaning: "Without clients, each node becomes as quiet as it was before the faults.",
    addedBy: ["server simulator"],
  },
  leaks: {
    meaning: "No member gathers goroutines, open files, sockets or memory that outlive its clients and all timeouts.",
    addedBy: ["server simulator"],
  },
  shutdowns: {
    meaning: "A member that is shut down ends in time and without an error.",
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
