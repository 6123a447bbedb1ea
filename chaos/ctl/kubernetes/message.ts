/*
 * Converts a protobuf message of Kubernetes to the JSON that its API returns.
 *
 * The schema lists the fields of a message as "number name type". The name "." puts the fields of a message into its
 * parent. A type starts with "[]" for a list or "{}" for a map, and ends in "?" if JSON omits its zero value.
 */
import { bytesOfValue, integerOfValue, ProtoError, ProtoFields, type ProtoValue } from "../proto-fields.ts";
import { schema } from "./gen/schema.ts";

export const hasSchema = (type: string): boolean => Object.hasOwn(schema, type);

/** A field of a newer release appears as `field17`, with its number or its bytes in base64. @throws ProtoError */
export function decodeMessage(messageType: string, fields: ProtoFields): object {
  const object: { [name: string]: unknown } = {};
  const known = (schema[messageType] ?? "").split(", ");
  for (const [number, values] of fields.byNumber) {
    const field = known.find((each) => each.startsWith(`${number} `)) ?? "";
    const [, name = `field${number}`, type = "[]unknown"] = field.split(" ");
    const value = decodeField(type.replace("?", ""), values);
    if (name === ".") Object.assign(object, value);
    else if (value || !type.endsWith("?")) object[name] = value;
  }
  return object;
}

function decodeField(type: string, values: readonly ProtoValue[]): unknown {
  if (type.startsWith("[]")) return values.map((value) => decodeValue(type.slice(2), value));
  if (!type.startsWith("{}")) return values.map((value) => decodeValue(type, value)).at(-1);
  const entries = values.map((value) => new ProtoFields(value));
  return Object.fromEntries(entries.map((entry) => [entry.text(1), decodeField(type.slice(2), entry.all(2)) ?? null]));
}

function decodeValue(type: string, value: ProtoValue): unknown {
  const decode = specialTypes[type];
  return decode === undefined ? decodeMessage(type, new ProtoFields(value)) : decode(value);
}

/** The types whose JSON is not an object of their fields. */
export const specialTypes: { readonly [type: string]: (value: ProtoValue) => unknown } = {
  string: (value) => bytesOfValue(value).toString(),
  bytes: (value) => bytesOfValue(value).toString("base64"),
  bool: (value) => integerOfValue(value) !== 0n,
  int32: signed,
  int64: signed,
  unknown: (value) => decodeValue(typeof value === "bigint" ? "int64" : "bytes", value),
  "api.resource.Quantity": (value) => new ProtoFields(value).text(1),
  "util.intstr.IntOrString": (value) => {
    const fields = new ProtoFields(value);
    return fields.count(1) === 0 ? signed(fields.integer(2)) : fields.text(3);
  },
  "meta.v1.Time": (value) => timeOf(new ProtoFields(value), "seconds"),
  "meta.v1.MicroTime": (value) => timeOf(new ProtoFields(value), "microseconds"),
  "meta.v1.FieldsV1": embeddedJson,
  "pkg.runtime.RawExtension": embeddedJson,
};

/** A number that JavaScript would round becomes a string. */
function signed(value: ProtoValue): number | string {
  const integer = BigInt.asIntN(64, integerOfValue(value));
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : String(integer);
}

function timeOf(fields: ProtoFields, precision: "seconds" | "microseconds"): string | null {
  if (fields.byNumber.size === 0) return null;
  const date = new Date(1_000 * Number(signed(fields.integer(1))));
  if (Number.isNaN(date.getTime())) throw new ProtoError("invalid protobuf: a time is out of range");
  const fraction = precision === "seconds" ? "" : `.${String(fields.integer(2) / 1_000n).padStart(6, "0")}`;
  return date.toISOString().replace(".000", fraction);
}

function embeddedJson(value: ProtoValue): unknown {
  const bytes = new ProtoFields(value).bytes(1);
  try {
    return JSON.parse(bytes.toString() || "null");
  } catch {
    // The content has another encoding.
    return bytes.toString("base64");
  }
}
