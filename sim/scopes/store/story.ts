/*
 * The setup, the steps and the operations of the store scope in plain words.
 */
import { unreachable } from "../../../core/index.ts";
import { operationText, quoteBytes } from "../../../scenarios/history/operation-text.ts";
import { plannedOperationText } from "../../../scenarios/plan/planned-text.ts";
import type { StoryStep } from "../../../scenarios/verdict/run-result.ts";
import type { Command, UserChange } from "./operations.ts";
import {
  type Caller,
  memberNames,
  type Pace,
  type StepOperation,
  type StoreSetup,
  type StoreStep,
  type StreamStep,
} from "./plan.ts";

type Told = Pick<StoryStep, "kind" | "text">;

export function setupText(setup: StoreSetup): string {
  const members = memberNames.flatMap((name) => {
    const settings = Object.entries(setup[name] ?? {}).map(([field, value]) => `${field} ${value}`);
    return setup[name] === undefined ? [] : `${name} starts with ${settings.join(", ") || "the default settings"}`;
  });
  return members.join("; ");
}

export const finishText = (): string => "each member finishes its work, and its state is compared with the model";

const paceTexts: { readonly [Name in Pace]: string } = {
  fast: "does all its work at once",
  slow: "does only one slice of its work after each step",
  cutOff: "receives no more entries",
  holdsReads: "holds its long reads and password checks",
};

export function tell(step: StoreStep): Told {
  if (step.step === "tick") {
    return {
      kind: "step",
      text: `${step.ms} ms pass${step.refuseProposals ? ", and the leader's proposals fail" : ""}`,
    };
  }
  const at = (kind: Told["kind"], text: string): Told => ({ kind, text: `${step.member} ${text}` });
  switch (step.step) {
    case "call":
      return { kind: "call", text: `${callerText(step)} at ${step.member}: ${storeOperationText(step.operation)}` };
    case "abandonRead":
      return { kind: "call", text: `the client of the oldest open read at ${step.member} gives up` };
    case "pace":
      return at("step", `${paceTexts[step.pace]} from now on`);
    case "lead":
      return at("member", "becomes the leader of a new term");
    case "commit":
      return at("member", "makes its backend durable");
    case "snapshot":
      return at("member", "installs a snapshot of the other member");
    case "inspect":
      return at("step", "is compared with the model");
    case "space":
      return at("fault", `has ${step.full ? "no more" : "free"} ${step.of === "disk" ? "disk space" : "memory"}`);
    case "crash":
      return at("fault", "crashes and restarts from the last commit of its backend");
    case "damagedEntry":
      return at("fault", "receives an entry that it cannot decode");
    case "restore": {
      const bump = step.bumpRevisions === undefined ? "" : `, with the revision raised by ${step.bumpRevisions}`;
      return at("fault", `is restored into a new cluster from its backend${step.withLog ? " and log" : ""}${bump}`);
    }
    default:
      // All other steps belong to a watch stream.
      return { kind: "watch", text: `stream ${step.stream} at ${step.member} ${streamText(step)}` };
  }
}

export const callerText = ({ user, token }: Pick<Caller, "user"> & { readonly token?: string }): string =>
  user === undefined
    ? "a client"
    : `${user}${token === undefined ? "" : ` with ${token === "unknown" ? "an" : "a"} ${token} token`}`;

function streamText(step: StreamStep): string {
  switch (step.step) {
    case "watch": {
      const { key, rangeEnd, revisionBack: back } = step;
      return [
        `watches ${quoteBytes(key)}${rangeEnd === undefined ? "" : ` up to ${quoteBytes(rangeEnd)}`}`,
        ...(back === undefined ? [] : [`from the current revision ${back < 0 ? "plus" : "minus"} ${Math.abs(back)}`]),
        ...(step.id === undefined ? [] : [`with id ${step.id}`]),
        ...(step.prevKv ? ["with previous values"] : []),
        ...(step.noPut ? ["no puts"] : []),
        ...(step.noDelete ? ["no deletes"] : []),
        ...(step.progressNotify ? ["with progress notifications"] : []),
        ...(step.user === undefined ? [] : [`as ${callerText(step)}`]),
      ].join(", ");
    }
    case "cancel":
      return `cancels watch ${step.id}`;
    case "progress":
      return "requests progress";
    case "stall":
      return "stops reading its replies";
    case "receiveOne":
      return "reads one reply";
    case "resume":
      return "reads its replies again";
    case "close":
      return "is closed";
    default:
      return unreachable(step);
  }
}

/** An operation of a plan, or the command of a log entry. */
export function storeOperationText(operation: StepOperation | Command): string {
  switch (operation.op) {
    case "fill": {
      const lease = operation.lease === undefined ? "" : ` lease ${operation.lease}`;
      return `put ${operation.keys} keys with the prefix ${quoteBytes(operation.prefix)}${lease}`;
    }
    case "filteredRange": {
      const bounds = Object.entries(operation.filter).map(([bound, revision]) => `${bound} ${revision}`);
      return [operationText(operation.range), ...bounds].join(", ");
    }
    case "compact":
      return "revision" in operation ? operationText(operation) : plannedOperationText(operation);
    case "auth":
      return userChangeText(operation);
    case "login":
      return `login of ${operation.user}`;
    case "userGet":
      return `get user ${operation.user}`;
    case "roleGet":
      return `get role ${operation.role}`;
    case "alarm":
      return `${operation.action} the alarm ${operation.alarm} of member ${operation.id}`;
    case "changeMembers":
      return operation.changes.map(({ change, id }) => `${change} member ${id}`).join(" and ");
    case "moveMember":
      return `move member ${operation.id} to host ${operation.host}`;
    case "publishMember":
      return `publish the name ${operation.name} of member ${operation.id}`;
    case "leaveJoint":
      return "leave the joint configuration";
    case "memberVersion":
      return `record that member ${operation.id} runs release 3.${operation.minor}`;
    case "clusterVersion":
      return `set the cluster version to 3.${operation.minor}`;
    case "downgrade":
      return `enable a downgrade to 3.${operation.minor}`;
    case "endDowngrade":
      return "end the downgrade";
    case "checkpoint":
      return `checkpoint ${operation.leases.map(({ lease, seconds }) => `lease ${lease} with ${seconds} s left`).join(", ")}`;
    default:
      // The clients of a cluster send all other operations too.
      return plannedOperationText(operation);
  }
}

function userChangeText(change: UserChange): string {
  switch (change.change) {
    case "disable":
      return "disable auth";
    case "deleteUser":
    case "addUserWithoutPassword":
      return `${change.change} ${change.user}`;
    case "deleteRole":
      return `deleteRole ${change.role}`;
    default:
      // The clients of a cluster make all other changes too.
      return operationText(change);
  }
}
