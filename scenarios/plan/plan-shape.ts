/*
 * Validates the fields of a plan file. It follows the types in plan.ts.
 */

import { memberConfigFields, retiredSettings } from "../../core/index.ts";
import { statusTopics } from "../history/history.ts";
import {
  byTag,
  bytes,
  describeValue,
  either,
  type Fields,
  isRecord,
  later,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  satisfying,
  trueOrFalse,
  wholeNumber,
} from "../shape.ts";
import { storeRequestShapes } from "../workloads/index.ts";
import { budgetNames } from "./budget-limits.ts";
import { checkNames } from "./checks.ts";
import { plannedExercises } from "./exercises.ts";
import { driftPpm, linkParameters, milliseconds, signedMs } from "./faults/fault-fields.ts";
import { faultShape } from "./faults/faults.ts";
import { plannedCommands } from "./folder-plan.ts";
import { fileSystemKinds, hazardNames } from "./hazards.ts";
import { architectures, auditNames, leftOutKinds, planFormat, planVersion } from "./plan.ts";
import { situations } from "./situations.ts";

const revision = wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER });
const number = wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER });

const namedTexts: Shape = (value, place) =>
  isRecord(value)
    ? Object.entries(value)
        .map(([key, each]) => name(each, `${place}.${key}`))
        .find((issue) => issue !== undefined)
    : { place, problem: `${describeValue(value)} is not an object`, remedy: 'write { "name": "value" }' };

const isLeaseId = (id: bigint): boolean => id !== 0n && id === BigInt.asIntN(64, id);
/** A signed 64-bit integer. With 0 the member would choose the id, but the plan has to know it. */
export const lease: Shape = satisfying(
  (value) => typeof value === "string" && /^-?[0-9]{1,19}$/.test(value) && isLeaseId(BigInt(value)),
  "is not a lease id",
  "write a decimal string in −2^63..2^63−1, other than 0",
);

// ---- operations ------------------------------------------------------------------------------------------------

/** `byTag` has checked these two fields before it selects a shape. */
const op = name;
const change = name;

const rangeOptions: Fields = {
  rangeEnd: bytes,
  limit: wholeNumber({ min: 0, max: 1_000_000_000 }),
  serializable: trueOrFalse,
  monotonic: trueOrFalse,
  merges: trueOrFalse,
  keysOnly: trueOrFalse,
  countOnly: trueOrFalse,
  sortOrder: oneOfTexts(["ascend", "descend"]),
  sortTarget: oneOfTexts(["key", "version", "create", "mod", "value"]),
};
const range = either(
  {
    yes: objectOf({ op, key: bytes, revisionBack: revision }, rangeOptions),
    no: objectOf({ op, key: bytes }, { ...rangeOptions, revision }),
  },
  (value) => isRecord(value) && Object.hasOwn(value, "revisionBack"),
);

const lastSeen = objectOf({ lastSeen: oneOfTexts(["mod", "value", "version"]) });
const result = oneOfTexts(["equal", "greater", "less", "notEqual"]);
const compareOf = (own: Shape): Shape =>
  objectOf(
    { target: name, result, key: bytes, operand: either({ yes: lastSeen, no: own }, isRecord) },
    { rangeEnd: bytes },
  );
const compare = byTag("target", {
  version: compareOf(revision),
  create: compareOf(revision),
  mod: compareOf(revision),
  value: compareOf(bytes),
  lease: compareOf((value, place) => (value === "0" ? undefined : lease(value, place))),
});

const branch = listOf(later(() => kvOperation));
const kvShapes: { readonly [op: string]: Shape } = {
  range,
  put: objectOf(
    { op, key: bytes, value: bytes },
    { lease, prevKv: trueOrFalse, ignoreValue: trueOrFalse, ignoreLease: trueOrFalse },
  ),
  deleteRange: objectOf({ op, key: bytes }, { rangeEnd: bytes, prevKv: trueOrFalse }),
  txn: objectOf({ op, compares: listOf(compare), success: branch, failure: branch }),
};
const kvOperation: Shape = byTag("op", kvShapes);

const withPassword = objectOf({ op, change, user: name, password: name });
const withRole = objectOf({ op, change, user: name, role: name });
const right = oneOfTexts(["read", "write", "readWrite"]);
export const authShapes: { readonly [change: string]: Shape } = {
  enable: objectOf({ op, change }),
  addUser: withPassword,
  changePassword: withPassword,
  addRole: objectOf({ op, change, role: name }),
  grantRole: withRole,
  revokeRole: withRole,
  grantRange: objectOf({ op, change, role: name, right, key: bytes }, { rangeEnd: bytes }),
  revokeRange: objectOf({ op, change, role: name, key: bytes }, { rangeEnd: bytes }),
};

/** By the name of the operation. */
export const operationShapes: Fields = {
  ...kvShapes,
  compact: objectOf(
    { op, revisionBack: revision },
    { physical: trueOrFalse, ofAnyClient: trueOrFalse, sparesUnseen: trueOrFalse },
  ),
  leaseGrant: objectOf({ op, lease, ttlSeconds: wholeNumber({ min: 1, max: 9_000_000_000 }) }),
  leaseRevoke: objectOf({ op, lease }),
  leaseKeepAlive: objectOf({ op, lease }),
  leaseTimeToLive: objectOf({ op, lease }, { keys: trueOrFalse }),
  hashKv: objectOf({ op, revision }),
  look: objectOf({ op, at: oneOfTexts(statusTopics) }),
  auth: byTag("change", authShapes),
  login: objectOf({ op, user: name, password: name }),
};
const operation = byTag("op", { ...operationShapes, ...storeRequestShapes });

// ---- members, clients, the whole -------------------------------------------------------------------------------

const config = objectOf(
  {},
  Object.fromEntries([
    ...Object.entries(memberConfigFields).map(([field, known]) => [
      field,
      known.kind === "switch" ? trueOrFalse : wholeNumber({ min: known.min, max: known.max }),
    ]),
    ...retiredSettings.map((field) => [field, wholeNumber({ min: 1, max: 2 ** 30 })]),
  ]),
);

/** Flags that give a member its place in the cluster, and its log. A drill sets them itself. */
const reservedFlag =
  /^--(name|data-dir|wal-dir|config-file|logger|log-outputs|initial-cluster.*|.*(listen|advertise)-(client|peer)-urls)(=|$)/;

/** Whether these flags of a member enable API v2. */
export const enablesV2 = (flags: readonly string[] = []): boolean =>
  flags.some((flag) => /^--enable-v2(?:=true)?$/.test(flag));

/** A further flag of a member's process. */
export const memberFlag: Shape<string> = (value, place) => {
  if (typeof value !== "string" || !/^--[a-z][a-z0-9-]*(=|$)/.test(value))
    return { place, problem: `${describeValue(value)} is not a flag`, remedy: "write --name=value" };
  return reservedFlag.test(value)
    ? { place, problem: `${describeValue(value)} is a flag that the drill sets itself`, remedy: "remove it" }
    : undefined;
};

const member = objectOf(
  {
    name,
    config,
    clockOffsetMs: signedMs,
    clockDriftPpm: driftPpm,
  },
  { joins: trueOrFalse, flags: listOf(memberFlag), etcdVerify: oneOfTexts(["all", "assert"]) },
);

const home = wholeNumber({ min: 0, max: 1_000 });
const client = objectOf(
  {
    client: number,
    home,
    timeoutMs: wholeNumber({ min: 1, max: 86_400_000 }),
    failover: trueOrFalse,
    calls: listOf(objectOf({ id: number, atMs: milliseconds, operation })),
  },
  {
    requireLeader: trueOrFalse,
    followsWrites: trueOrFalse,
    followsLog: trueOrFalse,
    firstAt: oneOfTexts(["leader", "nextLeader"]),
    followsClaim: oneOfTexts(["newest", "oldest"]),
    user: name,
  },
);

const watch = objectOf(
  {
    client: number,
    home,
    atMs: milliseconds,
    key: bytes,
    prevKv: trueOrFalse,
    noPut: trueOrFalse,
    noDelete: trueOrFalse,
    progressNotify: trueOrFalse,
    progressRequestMs: milliseconds,
    slowByMs: milliseconds,
  },
  {
    rangeEnd: bytes,
    startRevision: number,
    asksAtOnce: trueOrFalse,
    cancelAfterMs: milliseconds,
    startsNear: objectOf({
      revision: oneOfTexts(["newest", "compacted"]),
      offset: wholeNumber({ min: -1_000_000_000, max: 1_000_000_000 }),
    }),
    startsNow: trueOrFalse,
    stallMs: milliseconds,
    dropsStream: trueOrFalse,
    neighbours: wholeNumber({ min: 0, max: 10_000 }),
    user: name,
  },
);

const architecture = oneOfTexts(architectures);
const native = objectOf({ files: listOf(objectOf({ name, hash: name })), processor: name }, { architecture });

/** The whole plan. References between its parts are checked in plan-format.ts. */
export const planShape = objectOf(
  {
    format: oneOfTexts([planFormat]),
    version: wholeNumber({ min: planVersion, max: planVersion }),
    scenario: name,
    seed: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
    members: listOf(member),
    link: linkParameters,
    syncMs: objectOf({ min: milliseconds, max: milliseconds }),
    faults: listOf(
      objectOf(
        { atMs: milliseconds, fault: faultShape },
        { isRandom: trueOrFalse, pair: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }) },
      ),
    ),
    clients: listOf(client),
    watches: listOf(watch),
    phases: objectOf(
      { safetyMs: milliseconds, progressBoundMs: milliseconds, settleMs: milliseconds },
      { core: listOf(name), awaitsRestarts: trueOrFalse, faultsMs: milliseconds },
    ),
    checks: listOf(name),
  },
  {
    meant: objectOf({ violated: name, withinSeeds: wholeNumber({ min: 1, max: Number.MAX_SAFE_INTEGER }) }),
    contenders: objectOf({ service: oneOfTexts(["lock", "election"]), clients: wholeNumber({ min: 1, max: 1_000 }) }),
    exercises: plannedExercises,
    builds: listOf(
      objectOf({ source: name, version: name, hash: name, members: listOf(name) }, { command: name, native }),
    ),
    store: objectOf(
      { target: name, hash: name },
      {
        baseline: objectOf(
          {},
          {
            startMs: number,
            callMs: number,
            withoutFailover: oneOfTexts(["nonVoters", "detours"]),
            withoutDeletes: name,
            keepsUtf8: trueOrFalse,
            withoutUtf8: name,
            itemBytesMax: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
            refusedValue: name,
            writesAtEachNode: trueOrFalse,
            doesWithout: listOf(name),
            doesNotRepeat: trueOrFalse,
            largeBudgets: listOf(oneOfTexts(budgetNames)),
          },
        ),
        inProcess: trueOrFalse,
        isCore: trueOrFalse,
        need: name,
        native: objectOf(
          { files: listOf(objectOf({ name, hash: name })), processor: name },
          {
            version: name,
            architecture,
            isCostly: trueOrFalse,
            classArchives: listOf(objectOf({ members: listOf(name), hash: name })),
          },
        ),
      },
    ),
    folder: objectOf({ target: name, hash: name }, { native, images: namedTexts }),
    commands: plannedCommands,
    digest: name,
    projectFiles: listOf(
      objectOf(
        { name, hash: name },
        { modifiedMs: wholeNumber({ min: -Number.MAX_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER }) },
      ),
    ),
    hazards: listOf(oneOfTexts(hazardNames)),
    asksSeldom: trueOrFalse,
    fileSystem: oneOfTexts(fileSystemKinds),
    schedule: wholeNumber({ min: 0, max: Number.MAX_SAFE_INTEGER }),
    settings: namedTexts,
    features: listOf(name),
    requires: listOf(oneOfTexts(checkNames)),
    audits: listOf(oneOfTexts(auditNames)),
    isWritten: trueOrFalse,
    ownSettings: listOf(name),
    leftOut: listOf(objectOf({ kind: oneOfTexts(leftOutKinds), name, reason: name })),
    meets: listOf(oneOfTexts(Object.keys(situations))),
  },
);
