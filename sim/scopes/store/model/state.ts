/*
 * The whole replicated state as a sequential specification. Keys and their history are the model of the checks
 * (scenarios/history/etcd-model/kv.ts). States are immutable, so the log keeps the state after each entry.
 */
import type { RefusalName } from "../../../../core/index.ts";
import type { Identity } from "../../../../core/store-only.ts";
import { applyKv, emptyKvState, type KvState } from "../../../../scenarios/history/etcd-model/kv.ts";
import type { KvOperation, OperationAnswer } from "../../../../scenarios/history/history.ts";
import type { AlarmChange, Command } from "../operations.ts";
import { refusalOfAccess } from "./access.ts";
import { applyClusterChange, type ClusterState, initialCluster } from "./cluster.ts";
import { LeaseGrant } from "./lease-grant.ts";
import { applyUserChange, noUsers, type UsersState, withEntry } from "./users.ts";

export type Alarm = Pick<AlarmChange, "id" | "alarm">;

export interface ModelState {
  readonly kv: KvState;
  /** `checkpointSeconds` is 0 without a checkpoint. The granted time limits its effect. */
  readonly leases: ReadonlyMap<string, { readonly grant: LeaseGrant; readonly checkpointSeconds: number }>;
  readonly auth: UsersState;
  readonly alarms: readonly Alarm[];
  readonly cluster: ClusterState;
}

export const initialState: ModelState = {
  kv: emptyKvState(1),
  leases: new Map(),
  auth: noUsers,
  alarms: [],
  cluster: initialCluster,
};

export interface CommandEffect {
  readonly state: ModelState;
  readonly refusal?: RefusalName;
  /** Only for commands on keys and leases. */
  readonly answer?: OperationAnswer;
}

export function applyCommand(state: ModelState, caller: Identity, command: Command): CommandEffect {
  const outcome = refusalOfAlarms(state, command) ?? refusalOfAccess(state, caller, command) ?? execute(state, command);
  return typeof outcome === "string" ? { state, refusal: outcome } : outcome;
}

const dataCommands = ["put", "deleteRange", "txn", "compact", "leaseGrant", "leaseRevoke"] as const;
type DataCommand = Extract<Command, { op: (typeof dataCommands)[number] }>;

export const isDataCommand = (command: Command): command is DataCommand => dataCommands.some((op) => op === command.op);

export function refusalOfAlarms({ alarms }: ModelState, command: Command): RefusalName | undefined {
  if (alarms.some(({ alarm }) => alarm === "corrupt") && isDataCommand(command)) return "corrupt";
  return alarms.length > 0 && quotaBytesOf(command) > 0 ? "noSpace" : undefined;
}

/** Source: etcd v3 API, Alarm, quota cost. */
export function quotaBytesOf(command: Command | KvOperation): number {
  if (command.op === "put") return 256 + command.key.length + command.value.length;
  if (command.op !== "txn") return command.op === "leaseGrant" ? 64 : 0;
  const sum = (branch: readonly KvOperation[]) => branch.reduce((bytes, inner) => bytes + quotaBytesOf(inner), 0);
  return Math.max(sum(command.success), sum(command.failure));
}

function execute(state: ModelState, command: Command): CommandEffect | RefusalName {
  if (isDataCommand(command)) return changeData(state, command);
  switch (command.op) {
    case "checkpoint": {
      const leases = new Map(state.leases);
      for (const { lease, seconds } of command.leases) {
        const grant = leases.get(lease)?.grant;
        if (grant !== undefined) leases.set(lease, { grant, checkpointSeconds: seconds });
      }
      return { state: { ...state, leases } };
    }
    case "auth": {
      const auth = applyUserChange(state.auth, command);
      return typeof auth === "string" ? auth : { state: { ...state, auth } };
    }
    case "login":
      if (!state.auth.enabled) return "authNotEnabled";
      if (command.checkedRevision !== state.auth.revision) return "authOldRevision";
      return state.auth.users.has(command.user) ? { state } : "authFailed";
    case "alarm": {
      const { id, alarm, action } = command;
      const others = state.alarms.filter((other) => other.id !== id || other.alarm !== alarm);
      return { state: { ...state, alarms: action === "activate" ? [...others, { id, alarm }] : others } };
    }
    default: {
      // All other commands change the member list or a version.
      const cluster = applyClusterChange(state.cluster, command);
      return typeof cluster === "string" ? cluster : { state: { ...state, cluster } };
    }
  }
}

function changeData(state: ModelState, command: DataCommand): CommandEffect | RefusalName {
  const result = applyKv(state.kv, command);
  if (!result.ok) return result.refusal;
  let { leases } = state;
  if (command.op === "leaseRevoke") leases = withEntry(leases, command.lease, undefined);
  if (command.op === "leaseGrant") {
    leases = withEntry(leases, command.lease, { grant: new LeaseGrant(command.ttlSeconds), checkpointSeconds: 0 });
  }
  return { state: { ...state, kv: result.state, leases }, answer: result.answer };
}
