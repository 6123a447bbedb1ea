/*
 * The table of workloads. A new one needs a folder, and its entries in this file.
 */

import { assert } from "../../core/index.ts";
import type { Fields } from "../shape.ts";
import {
  type ConditionAnswer,
  type ConditionFile,
  type ConditionRequest,
  conditionFunctions,
  conditions,
} from "./conditions/conditions.ts";
import type { ListAnswer, ListRequest } from "./lists/calls.ts";
import { type ListFile, listFunctions, lists } from "./lists/lists.ts";
import { type ModelAnswer, type ModelFile, type ModelRequest, model, modelFunctions } from "./model/model.ts";
import type { RegisterAnswer, RegisterRequest } from "./registers/calls.ts";
import { isOfRegister } from "./registers/calls.ts";
import { type RegisterFile, registerFunctions, registers } from "./registers/registers.ts";
import type { TransactionAnswer, TransactionRequest } from "./transactions/calls.ts";
import { type TransactionFile, transactionFunctions, transactions } from "./transactions/transactions.ts";
import type { Call, Offer, StoreWorkload, Tagged, Workload, WorkloadFunction } from "./workload.ts";

const rows = [lists, transactions, model, conditions] as const;
/** The calls that only store files have. */
export type StoreRequest = ListRequest | TransactionRequest | ModelRequest | ConditionRequest;
export type StoreAnswer = ListAnswer | TransactionAnswer | ModelAnswer | ConditionAnswer;
/** The part of a store file that its workloads define. */
export interface WorkloadFile<Client, State, Node, Nodes>
  extends RegisterFile<Client>,
    ListFile<Client>,
    TransactionFile<Client>,
    ModelFile<Client, State>,
    ConditionFile<Client, Node, Nodes> {}
const functions = {
  ...registerFunctions,
  ...listFunctions,
  ...transactionFunctions,
  ...modelFunctions,
  ...conditionFunctions,
};

export type StoreCheck = (typeof rows)[number]["name"];
export type WorkloadMethod = keyof typeof functions;
export const workloadMethods = Object.keys(functions) as WorkloadMethod[];
export const workloadFunctions: { readonly [Name in WorkloadMethod]: WorkloadFunction } = functions;
export type WorkloadPromise = (typeof registers | (typeof rows)[number])["promises"][number];
type WorkloadRequest = RegisterRequest | StoreRequest;
type AnyWorkload = Workload<WorkloadRequest, RegisterAnswer | StoreAnswer, WorkloadMethod>;
export type AnyStoreWorkload = StoreWorkload<StoreRequest, StoreAnswer, WorkloadMethod>;

export const storeWorkloads: readonly AnyStoreWorkload[] = rows;
/** Registers use calls of etcd's API, and its checks. */
export const workloads: readonly AnyWorkload[] = [registers, ...storeWorkloads];

export const isOffered = ({ writers }: AnyWorkload, { has }: Pick<Offer, "has">): boolean =>
  writers.some((writer) => has.includes(writer));

export const workloadsOf = (store: Pick<Offer, "has">): AnyWorkload[] => workloads.filter((it) => isOffered(it, store));

const merged = (all: readonly Fields[]): Fields => Object.assign({}, ...all);
export const storeRequestShapes = merged(storeWorkloads.map((it) => it.requestShapes));
export const storeAnswerShapes = merged(storeWorkloads.map((it) => it.answerShapes));
export const workloadFields = merged(workloads.map((it) => it.fields ?? {}));

const byOp = new Map(storeWorkloads.flatMap((it) => Object.keys(it.requestShapes).map((op) => [op, it] as const)));

export const isOfStore = <Of extends Tagged>(item: Of): item is Extract<Of, { op: StoreRequest["op"] }> =>
  byOp.has(item.op);

export function storeWorkloadOf({ op }: StoreRequest | StoreAnswer): AnyStoreWorkload {
  const workload = byOp.get(op);
  assert(workload !== undefined, "each call of a store has a workload");
  return workload;
}

/** Whether this is a request or an answer that only store files have, and that writes. */
export const isStoreWrite = (item: Tagged | StoreRequest | StoreAnswer): boolean =>
  isOfStore(item) && storeWorkloadOf(item).writes(item);

/** The workload that carries out a call at a store. Undefined for the other calls of etcd's API. */
export const workloadOf = (item: Tagged): AnyWorkload | undefined =>
  byOp.get(item.op) ?? (isOfRegister(item) ? registers : undefined);

export const isOfWorkload = <Request extends Tagged, Answer extends Tagged>(
  workload: Workload<Request, Answer, string>,
  call: Call,
): call is Call<Request, Answer> => workloadOf(call.request)?.name === workload.name;

/** Returns one value for each check of a workload. */
export const byStoreCheck = <Value>(of: (workload: AnyStoreWorkload) => Value) =>
  Object.fromEntries(storeWorkloads.map((it) => [it.name, of(it)])) as { readonly [Name in StoreCheck]: Value };

/** A put, a transaction or a write of a store. The success of such a call proves progress. */
export const provesProgress = (operation: Tagged | StoreRequest | StoreAnswer): boolean =>
  operation.op === "put" || operation.op === "txn" || isStoreWrite(operation);
