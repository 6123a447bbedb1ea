/*
 * Commands for single endpoints: health, status, hash, defragmentation, alarms, downgrades and snapshots.
 */

import { type DescMessage, fromBinary } from "@bufbuild/protobuf";
import type { ServiceError } from "@grpc/grpc-js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  type AlarmMember,
  AlarmType,
  DowngradeRequest_DowngradeAction as DowngradeAction,
  KV,
  Maintenance,
  SnapshotResponseSchema,
} from "../../../core/wire/gen/etcdserverpb/rpc_pb.ts";
import { sizeText } from "../../client/size-text.ts";
import { CtlError, ctlExit, failureOf } from "../failure.ts";
import { plain } from "../raw-text.ts";
import type { CtlCommand } from "./command.ts";
import { countFrom } from "./operands.ts";
import { fieldLine, goJson, headerFields, idText, jsonOfValue, print, printAs, tableText, write } from "./print.ts";
import { type Answered, type Session, streamErrorText } from "./session.ts";

interface ClusterFlag {
  readonly cluster?: boolean;
}
const clusterOption = ["--cluster", "use all endpoints that the members advertise"] as const;

export function addEndpointVerbs(program: CtlCommand): void {
  const endpoint = program.command("endpoint").description("check single endpoints");
  endpoint
    .command("health")
    .description("check whether each endpoint serves requests")
    .option(...clusterOption)
    .withSession(async (session, { cluster }: ClusterFlag) => printHealth(session, await session.endpointsOf(cluster)));
  endpoint
    .command("status")
    .description("print the status of each endpoint")
    .option(...clusterOption)
    .withSession(async (session, { cluster }: ClusterFlag) => printStatus(session, await session.endpointsOf(cluster)));
  endpoint
    .command("hashkv")
    .description("print the hash of the key history of each endpoint")
    .option(...clusterOption)
    .option("--rev <revision>", "hash the history up to this revision; 0: all revisions", "0")
    .withSession(async (session, { cluster, rev }: ClusterFlag & { readonly rev: string }) =>
      printHashes(session, await session.endpointsOf(cluster), countFrom("revision", rev)),
    );
}

export function addMaintenanceVerbs(program: CtlCommand): void {
  program
    .command("defrag")
    .description("return unused space of the members' backends to the file system")
    .option(...clusterOption)
    .withSession(async (session, { cluster }: ClusterFlag) => {
      let failed = false;
      for (const each of await session.endpointsOf(cluster)) {
        const began = performance.now();
        const error = await session.callAt(each, Maintenance.method.defragment, {}, defragmentMs).then(ok, failureOf);
        if (error === undefined) write(`Finished defragmenting etcd member[${each}]. took ${tookText(began)}\n`);
        else process.stderr.write(`Failed to defragment etcd member[${each}] (${error})\n`);
        failed ||= error !== undefined;
      }
      return failed ? ctlExit.error : 0;
    });

  const alarm = program.command("alarm").description("list and disarm alarms");
  alarm
    .command("list")
    .description("list all alarms")
    .withSession(async (session) => {
      const answer = await session.call(Maintenance.method.alarm, { action: AlarmAction.GET });
      printAlarms(session, answer);
    });
  alarm
    .command("disarm")
    .description("disarm all alarms")
    .withSession(async (session) => {
      const { message } = await session.call(Maintenance.method.alarm, { action: AlarmAction.GET });
      for (const { memberID, alarm: type } of message.alarms) {
        const answer = await session.call(Maintenance.method.alarm, {
          action: AlarmAction.DEACTIVATE,
          memberID,
          alarm: type,
        });
        printAlarms(session, answer);
      }
    });

  const downgrade = program.command("downgrade").description("downgrade a cluster by one minor version");
  for (const [verb, action, description] of downgrades) {
    const command = downgrade.command(verb).description(description);
    if (verb !== "cancel") command.argument("<version>", "for example 3.5");
    command.withSession(async (session, version: string | object) => {
      const wanted = typeof version === "string" ? version : "";
      const answer = await session.call(Maintenance.method.downgrade, { action, version: wanted });
      print(session, answer, {
        simple: () => `Downgrade ${verb} success, cluster version ${answer.message.version}\n`,
        fields: () => headerFields(answer.message.header) + fieldLine("Version", jsonOfValue(answer.message.version)),
      });
    });
  }
}

const downgrades = [
  ["validate", DowngradeAction.VALIDATE, "check whether the cluster can be downgraded to this version"],
  ["enable", DowngradeAction.ENABLE, "start a downgrade to this version"],
  ["cancel", DowngradeAction.CANCEL, "cancel a downgrade"],
] as const;

/** Time limit of a defragmentation, which can take long. */
const defragmentMs = 3_600_000;

const ok = (): undefined => undefined;
const tookText = (beganMs: number): string => `${(performance.now() - beganMs).toFixed(6)}ms`;

const alarmName = (type: AlarmType): string =>
  Object.entries(AlarmType).find(([, number]) => number === type)?.[0] ?? String(type);

function printAlarms(session: Session, answer: Answered<typeof Maintenance.method.alarm.output>): void {
  const { header, alarms } = answer.message;
  print(session, answer, {
    simple: () => alarms.map(alarmLine).join(""),
    fields: () =>
      headerFields(header) +
      alarms
        .map((each) => `${fieldLine("MemberID", each.memberID)}${fieldLine("AlarmType", alarmName(each.alarm))}\n`)
        .join(""),
  });
}

/** Go's text format of the message. */
function alarmLine({ memberID, alarm }: AlarmMember): string {
  const id = memberID === 0n ? "" : `memberID:${memberID} `;
  return `${alarm === AlarmType.NONE ? id.trimEnd() : `${id}alarm:${alarmName(alarm)}`}\n`;
}

// ---- health ----------------------------------------------------------------------------------------------------

interface Health {
  readonly endpoint: string;
  readonly isHealthy: boolean;
  readonly took: string;
  readonly error: string;
}

async function printHealth(session: Session, endpoints: readonly string[]): Promise<number> {
  const all = await Promise.all(endpoints.map((endpoint) => healthOf(session, endpoint)));
  const rows = all.map(({ endpoint, isHealthy, took, error }) => [endpoint, String(isHealthy), took, error]);
  if (session.flags.writeOut === "simple") for (const health of all) printHealthLine(health);
  else
    printAs(session.flags.writeOut, {
      json: () => `[${all.map(healthJson).join(",")}]\n`,
      table: () => tableText(["ENDPOINT", "HEALTH", "TOOK", "ERROR"], rows),
      fields: () => all.map(healthFields).join(""),
    });
  if (all.every(({ isHealthy }) => isHealthy)) return 0;
  throw new CtlError("unhealthy cluster");
}

function printHealthLine({ endpoint, isHealthy, took, error }: Health): void {
  if (isHealthy) write(`${endpoint} is healthy: successfully committed proposal: took = ${took}\n`);
  else process.stderr.write(`${endpoint} is unhealthy: failed to commit proposal: ${error}\n`);
}

const healthJson = ({ endpoint, isHealthy: health, took, error }: Health): string =>
  JSON.stringify({ endpoint, health, took, ...(error !== "" && { error }) });

const healthFields = ({ endpoint, isHealthy, took, error }: Health): string =>
  `${fieldLine("Endpoint", jsonOfValue(endpoint))}${fieldLine("Health", isHealthy)}${fieldLine("Took", took)}${fieldLine("Error", error)}\n`;

/**
 * An endpoint is healthy if a linearizable read succeeds and no alarm is active. A read that fails only for lack of
 * permission also proves that the member serves.
 */
async function healthOf(session: Session, endpoint: string): Promise<Health> {
  const began = performance.now();
  const denied = "etcdserver: permission denied";
  const read = await session.callAt(endpoint, KV.method.range, { key: Buffer.from("health") }).then(ok, failureOf);
  const took = tookText(began);
  if (read !== undefined && read !== denied) return { endpoint, isHealthy: false, took, error: read };
  const alarms = await session
    .callAt(endpoint, Maintenance.method.alarm, { action: AlarmAction.GET })
    .then(({ message }) => message.alarms.map(({ alarm }) => `${alarmName(alarm)} `).join(""), failureOf);
  const isHealthy = alarms === "" || alarms === denied;
  return { endpoint, isHealthy, took, error: isHealthy ? "" : `Active Alarm(s): ${alarms}` };
}

// ---- status ----------------------------------------------------------------------------------------------------

type AnswerOf<Output extends DescMessage> = Answered<Output> & { readonly endpoint: string };
type Status = AnswerOf<typeof Maintenance.method.status.output>;

function endpointsJson<Output extends DescMessage>(name: string, answers: readonly AnswerOf<Output>[]): string {
  const itemOf = ({ endpoint, schema, message }: AnswerOf<Output>): string =>
    `{"Endpoint":${JSON.stringify(endpoint)},"${name}":${goJson(schema, message)}}`;
  return `[${answers.map(itemOf).join(",")}]\n`;
}

const statusTitles = [
  "ENDPOINT",
  "ID",
  "VERSION",
  "STORAGE VERSION",
  "DB SIZE",
  "IN USE",
  "PERCENTAGE NOT IN USE",
  "QUOTA",
  "IS LEADER",
  "IS LEARNER",
  "RAFT TERM",
  "RAFT INDEX",
  "RAFT APPLIED INDEX",
  "ERRORS",
  "DOWNGRADE TARGET VERSION",
  "DOWNGRADE ENABLED",
];

async function printStatus(session: Session, endpoints: readonly string[]): Promise<number> {
  const found: Status[] = [];
  for (const endpoint of endpoints) {
    const status = await session.callAt(endpoint, Maintenance.method.status, {}).catch(failureOf);
    if (typeof status !== "string") found.push({ ...status, endpoint });
    else process.stderr.write(`Failed to get the status of endpoint ${endpoint} (${status})\n`);
  }
  printAs(session.flags.writeOut, {
    json: () => endpointsJson("Status", found),
    simple: () => found.map((each) => `${statusRow(each).join(", ")}\n`).join(""),
    table: () => tableText(statusTitles, found.map(statusRow)),
    fields: () => found.map(statusFields).join(""),
  });
  return found.length === endpoints.length ? 0 : ctlExit.error;
}

function statusRow({ endpoint, message }: Status): string[] {
  const id = message.header?.memberId ?? 0n;
  const [size, inUse] = [Number(message.dbSize), Number(message.dbSizeInUse)];
  const unused = size === 0 ? 0 : 100 - Math.floor((inUse * 100) / size);
  return [
    endpoint,
    idText(id),
    message.version,
    message.storageVersion,
    sizeText(size),
    sizeText(inUse),
    `${unused}%`,
    sizeText(Number(message.dbSizeQuota)),
    String(message.leader === id),
    String(message.isLearner),
    String(message.raftTerm),
    String(message.raftIndex),
    String(message.raftAppliedIndex),
    message.errors.join(", "),
    message.downgradeInfo?.targetVersion ?? "",
    String(message.downgradeInfo?.enabled ?? false),
  ];
}

function statusFields({ endpoint, message }: Status): string {
  const quoted = (text: string): string => jsonOfValue(text);
  return [
    headerFields(message.header),
    fieldLine("Version", quoted(message.version)),
    fieldLine("StorageVersion", quoted(message.storageVersion)),
    fieldLine("DBSize", message.dbSize),
    fieldLine("DBSizeInUse", message.dbSizeInUse),
    fieldLine("DBSizeQuota", message.dbSizeQuota),
    fieldLine("Leader", message.leader),
    fieldLine("IsLearner", message.isLearner),
    fieldLine("RaftIndex", message.raftIndex),
    fieldLine("RaftAppliedIndex", message.raftAppliedIndex),
    fieldLine("Errors", `[${message.errors.map(quoted).join(" ")}]`),
    fieldLine("Endpoint", quoted(endpoint)),
    fieldLine("DowngradeTargetVersion", quoted(message.downgradeInfo?.targetVersion ?? "")),
    fieldLine("DowngradeEnabled", message.downgradeInfo?.enabled ?? false),
    "\n",
  ].join("");
}

// ---- hashes ----------------------------------------------------------------------------------------------------

type Hash = AnswerOf<typeof Maintenance.method.hashKV.output>;

async function printHashes(session: Session, endpoints: readonly string[], revision: bigint): Promise<void> {
  const found: Hash[] = [];
  for (const endpoint of endpoints)
    found.push({ ...(await session.callAt(endpoint, Maintenance.method.hashKV, { revision })), endpoint });
  const rows = found.map(({ endpoint, message }) => [endpoint, String(message.hash), String(message.hashRevision)]);
  printAs(session.flags.writeOut, {
    json: () => endpointsJson("HashKV", found),
    simple: () => rows.map((row) => `${row.join(", ")}\n`).join(""),
    table: () => tableText(["ENDPOINT", "HASH", "HASH REVISION"], rows),
    fields: () => found.map(hashFields).join(""),
  });
}

const hashFields = ({ endpoint, message: { header, hash, compactRevision } }: Hash): string =>
  `${headerFields(header)}${fieldLine("Endpoint", jsonOfValue(endpoint))}${fieldLine("Hash", hash)}${fieldLine("CompactRevision", compactRevision)}\n`;

// ---- snapshot --------------------------------------------------------------------------------------------------

const pageBytes = 512;
const digestBytes = 32;

export function addSnapshotVerb(program: CtlCommand): void {
  const snapshot = program.command("snapshot").description("save a snapshot of a member");
  snapshot
    .command("save")
    .description("save the backend of one member to a file; etcdutl snapshot shows and restores such files")
    .argument("<filename>")
    .withSession(async (session, typed: string) => {
      const path = plain(typed);
      const { endpoints } = session;
      if (endpoints.length !== 1) {
        const text = `snapshot must be requested to one selected node, not multiple [${endpoints.join(" ")}]`;
        throw new CtlError(text, ctlExit.interrupted);
      }
      const { isSameFile } = await outputModule();
      // A message on standard output would become a part of the snapshot.
      const tell = isSameFile(path, "/dev/stdout") ? (text: string) => process.stderr.write(text) : write;
      const version = await save(session, path).catch((error: unknown) => {
        if (error instanceof Error) throw new CtlError(error.message, ctlExit.interrupted);
        throw error;
      });
      tell(`Snapshot saved at ${path}\n`);
      if (version !== "") tell(`Server version ${version}\n`);
    });
}

const outputModule = () => import("../../../reports/host/output.ts");

/** The file appears after the complete snapshot was checked and synced. An earlier file of that name stays until then. */
async function save(session: Session, path: string): Promise<string> {
  const { OutputFile } = await outputModule();
  const file = new OutputFile(path, { sync: true, mode: 0o600, temporarySuffix: ".part" });
  try {
    const stream = await session.serverStream(Maintenance.method.snapshot, {});
    let version = "";
    let size = 0;
    await new Promise<void>((resolve, reject) => {
      stream.on("data", (bytes: Buffer) => {
        const piece = fromBinary(SnapshotResponseSchema, bytes);
        if (piece.version !== "") version = piece.version;
        size += piece.blob.length;
        try {
          file.write(piece.blob);
        } catch (error) {
          stream.cancel();
          reject(error);
        }
      });
      stream.on("error", (error: ServiceError) => reject(new CtlError(streamErrorText(error))));
      stream.on("end", resolve);
    });
    if (size % pageBytes !== digestBytes)
      throw new CtlError(`sha256 checksum not found [bytes: ${size}]; the stream ended early, save again`);
    file.complete();
    return version;
  } finally {
    file.discard();
  }
}
