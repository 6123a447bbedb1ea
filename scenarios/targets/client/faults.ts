/*
 * The faults of a program under test, as plain data: those of members, and those of the program's own clients and
 * processes. A fault and its repair are one item, so that shrinking removes both.
 */
import { type Fault, type FaultName, type FaultOf, repairOf } from "../../plan/faults/faults.ts";

/**
 * A client or a process: its name, or a position among them, modulo their number. In a fault with `when`, "self" is the
 * client or process whose message the fault waits for.
 */
export type ProgramTarget = string | number;

/** A fault of the network between one client and all members. */
export type ClientFault =
  | {
      /**
       * - `cutOff`: messages are held without an error, and arrive after the repair.
       * - `disconnect`: the connections of the client break, and new ones are refused until the repair.
       * - `loseReply`: the next unary call is carried out, but its connection breaks before the reply.
       */
      readonly fault: "cutOff" | "disconnect" | "loseReply";
      readonly client: ProgramTarget;
      /** For `disconnect`: the name of a member that the client still reaches. */
      readonly except?: string;
    }
  | {
      /** Each message takes `byMs` longer, in both directions. */
      readonly fault: "slowClient";
      readonly client: ProgramTarget;
      readonly byMs: number;
    };

/** A fault of one process of the program. */
export type ProcessFault =
  | {
      /**
       * - `killProcess`: as SIGKILL. The repair is `restartProcess`, which runs the process from its beginning.
       * - `pauseProcess`: as SIGSTOP. Time goes on. The repair is `resumeProcess`.
       */
      readonly fault: "killProcess" | "restartProcess" | "pauseProcess" | "resumeProcess";
      readonly process: ProgramTarget;
    }
  | {
      /** The wall clock of the process jumps, backwards if `byMs` is negative. The repair is the opposite jump. */
      readonly fault: "moveClock";
      readonly process: ProgramTarget;
      readonly byMs: number;
    }
  | ({
      /** Goroutines of a Go package sleep before the locks, sends and selects of some functions. */
      readonly fault: "stallProcess";
      readonly process: ProgramTarget;
    } & GoroutineStall);

/** The fields have the meaning that they have in the fault `stall` of members. */
export type GoroutineStall = Pick<FaultOf<"stall">, "firstSite" | "lastSite" | "byMs" | "restMs">;

/** The calls at which a fault can wait. Locks and elections consist of these calls. */
export const momentCalls = [
  "range",
  "put",
  "deleteRange",
  "txn",
  "leaseGrant",
  "leaseRevoke",
  "leaseKeepAlive",
  "watch",
] as const;
export type MomentCall = (typeof momentCalls)[number];

/** A watch has a request and a reply when it is created. Its changes are events. */
export const messageKinds = ["request", "reply", "event"] as const;
export type MessageKind = (typeof messageKinds)[number];

/** The message that a fault waits for, for example `{ before: "reply", call: "txn", key: "claim/" }`. */
export type MessageMoment = (
  | {
      /** The fault comes first, so the request has not left the client, or the reply or event has not reached it. */
      readonly before: MessageKind;
    }
  | {
      /** The request is on its way, or the client has received the reply or event. */
      readonly after: MessageKind;
    }
) & {
  /** Default: any call. */
  readonly call?: MomentCall;
  /** A key of the request or event begins with this text. Default: any key. */
  readonly key?: string;
  /** The name of the client. Default: any client. */
  readonly client?: string;
  /** 1: the first such message from `atMs` on, 2: the second, and so on. Default: 1. */
  readonly count?: number;
  /** The fault is not made if the message comes later than this time after `atMs`. Default: no limit. */
  readonly withinMs?: number;
  /** The fault goes on waiting while another fault with this field lasts, so that the other clients can act. */
  readonly alone?: boolean;
  /**
   * Selects one of the program's uses of `call` without naming a key: 0 is the first use in the run, 1 the second. Two
   * requests are the same use if their operations and the directories of their keys are equal. Default: any use.
   */
  readonly use?: number;
};

/** One item of a plan. */
export interface ProgramFault {
  /** Time since the start of the program. With `when`, the fault waits from this time on. */
  readonly atMs: number;
  /** `compact`: an operator compacts at the current revision. */
  readonly fault: Fault | ClientFault | ProcessFault | { readonly fault: "compact" };
  /** Time until the repair. Absent: the fault stays. */
  readonly forMs?: number;
  /** The message that the fault waits for. Absent: the fault is made at `atMs`. */
  readonly when?: MessageMoment;
}

type AnyFault = ProgramFault["fault"];

/** For `faultline list faults`. */
export const programFaultMeanings: { readonly [Name in Exclude<AnyFault["fault"], FaultName>]: string } = {
  cutOff: "The messages of a client are held without an error, and arrive after the repair.",
  disconnect: "The connections of a client break, and new ones are refused.",
  loseReply: "The next call of a client takes effect, but its connection breaks before the reply.",
  slowClient: "Each message of a client takes longer, in both directions.",
  killProcess: "A process of the program is killed (SIGKILL).",
  restartProcess: "A process of the program runs again from its beginning.",
  pauseProcess: "A process of the program stops running while time goes on (SIGSTOP).",
  resumeProcess: "A paused process of the program continues.",
  moveClock: "The wall clock of a process of the program jumps.",
  stallProcess: "Goroutines of a Go package sleep before the locks, sends and selects of some functions.",
  compact: "An operator compacts at the current revision.",
};

export const isMemberFault = (fault: AnyFault): fault is Fault =>
  !("client" in fault || "process" in fault) && fault.fault !== "compact";

/** The repair of a fault of members. The repair of one disk needs the member's name: a role may have moved by then. */
export function memberRepairOf(fault: Fault): Fault | undefined {
  const repair = repairOf(fault);
  const hasRole = repair?.fault === "mendDisk" && (repair.target === "leader" || repair.target === "follower");
  return hasRole ? undefined : repair;
}

const lasting: readonly AnyFault["fault"][] = [
  "cutOff",
  "disconnect",
  "slowClient",
  "killProcess",
  "pauseProcess",
  "moveClock",
  "stallProcess",
];

/** Whether the fault has a repair, which `forMs` can plan. */
export const mayHaveDuration = (fault: AnyFault): boolean =>
  isMemberFault(fault) ? memberRepairOf(fault) !== undefined : lasting.includes(fault.fault);
