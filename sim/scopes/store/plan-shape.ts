/*
 * Validates the setup and the steps of a plan file. It follows the types in plan.ts and operations.ts.
 */
import { memberConfigFields, retiredSettings } from "../../../core/index.ts";
import { authShapes, lease, operationShapes } from "../../../scenarios/plan/plan-shape.ts";
import {
  byTag,
  bytes,
  either,
  type Fields,
  isRecord,
  listOf,
  name,
  objectOf,
  oneOfTexts,
  type Shape,
  trueOrFalse,
  wholeNumber,
} from "../../../scenarios/shape.ts";
import { memberChangeKinds } from "./operations.ts";
import { memberNames, memberSteps, paces, runSizes, smallLimits } from "./plan.ts";

const limits = Object.entries(memberConfigFields).flatMap(([field, known]) =>
  known.kind === "number" && field in smallLimits ? [[field, wholeNumber(known)]] : [],
);
const retired = retiredSettings.map((field) => [field, wholeNumber({ min: 1, max: 2 ** 30 })]);
const settings = objectOf({}, { ...Object.fromEntries([...limits, ...retired]), leaseCheckpoints: trueOrFalse });

export const setupShape = objectOf({ size: oneOfTexts(runSizes), n1: settings }, { n2: settings });

const positive = wholeNumber({ min: 1, max: 1_000_000_000 });
const count = wholeNumber({ min: 0, max: 1_000_000_000 });
const minor = wholeNumber({ min: 0, max: 9_999 });
const op = name;
const ofCluster = byTag("op", operationShapes);
const ofUser = objectOf({ op, change: name, user: name });

const absoluteRange: Shape = (value, place) =>
  isRecord(value) && "revisionBack" in value
    ? { place: `${place}.revisionBack`, problem: "is not allowed in a filtered range", remedy: "write revision" }
    : byTag("op", { range: ofCluster })(value, place);

export const filteredRangeFields = {
  op,
  range: absoluteRange,
  filter: objectOf(
    {},
    { minModRevision: count, maxModRevision: count, minCreateRevision: count, maxCreateRevision: count },
  ),
};

const operations: Fields = {
  ...operationShapes,
  compact: either(
    { yes: objectOf({ op, revision: positive }), no: ofCluster },
    (value) => isRecord(value) && "revision" in value,
  ),
  auth: byTag("change", {
    ...authShapes,
    disable: objectOf({ op, change: name }),
    deleteUser: ofUser,
    addUserWithoutPassword: ofUser,
    deleteRole: objectOf({ op, change: name, role: name }),
  }),
  fill: objectOf({ op, prefix: bytes, keys: wholeNumber({ min: 1, max: 5_000 }), value: bytes }, { lease }),
  filteredRange: objectOf(filteredRangeFields, { pageBytesMax: positive }),
  userGet: objectOf({ op, user: name }),
  roleGet: objectOf({ op, role: name }),
  alarm: objectOf({
    op,
    action: oneOfTexts(["activate", "deactivate"]),
    id: count,
    alarm: oneOfTexts(["noSpace", "corrupt"]),
  }),
  changeMembers: objectOf({ op, changes: listOf(objectOf({ change: oneOfTexts(memberChangeKinds), id: positive })) }),
  moveMember: objectOf({ op, id: positive, host: positive }),
  publishMember: objectOf({ op, id: positive, name }),
  leaveJoint: objectOf({ op }),
  memberVersion: objectOf({ op, id: positive, minor }),
  clusterVersion: objectOf({ op, minor }),
  downgrade: objectOf({ op, minor }),
  endDowngrade: objectOf({ op }),
};

/** Refuses, at any depth, the two things that the shapes of a cluster plan accept but the model cannot execute. */
const executable: Shape = (value, place) => {
  if (!isRecord(value)) return undefined;
  const { lease: id, target, operand } = value;
  if (typeof id === "string" && id.startsWith("0"))
    return { place: `${place}.lease`, problem: "begins with a zero", remedy: "remove the leading zeros" };
  if (isRecord(operand) && operand["lastSeen"] === "value" && target !== "value") {
    return { place: `${place}.operand`, problem: "compares a value with a number", remedy: "write the target value" };
  }
  return ["compares", "success", "failure"]
    .map((field) => listOf(executable)(value[field] ?? [], `${place}.${field}`))
    .find((issue) => issue !== undefined);
};

/** An operation of this scope, or one of `further`. */
export function operationShapeWith(further: Fields): Shape {
  const anyOperation = byTag("op", { ...operations, ...further });
  return (value, place) => anyOperation(value, place) ?? executable(value, place);
}
const operation = operationShapeWith({});

const ofMember = { step: name, member: oneOfTexts(memberNames) };
const ofStream = { ...ofMember, stream: positive };
const caller = { user: name, token: oneOfTexts(["simple", "signed"]) };
const allOf = (names: readonly string[], shape: Shape): Fields =>
  Object.fromEntries(names.map((each) => [each, shape]));

export const stepShape = byTag("step", {
  call: objectOf({ ...ofMember, operation }, caller),
  watch: objectOf(
    { ...ofStream, key: bytes },
    {
      rangeEnd: bytes,
      id: positive,
      revisionBack: wholeNumber({ min: -1_000_000_000, max: 1_000_000_000 }),
      ...allOf(["prevKv", "noPut", "noDelete", "progressNotify", "wantsOneEvent"], trueOrFalse),
      ...caller,
    },
  ),
  cancel: objectOf({ ...ofStream, id: count }),
  ...allOf(["progress", "stall", "receiveOne", "resume", "close"], objectOf(ofStream)),
  tick: objectOf(
    { step: name, ms: wholeNumber({ min: memberConfigFields.tickMs.default, max: 3_600_000 }) },
    { refuseProposals: trueOrFalse },
  ),
  pace: objectOf({ ...ofMember, pace: oneOfTexts(paces) }),
  space: objectOf({ ...ofMember, of: oneOfTexts(["disk", "memory"]), full: trueOrFalse }),
  restore: objectOf(ofMember, { bumpRevisions: positive, withLog: trueOrFalse }),
  ...allOf(memberSteps, objectOf(ofMember)),
});
