/*
 * Reads the JSON documents of an image, and checks digests. Source: "Descriptors" and "Configuration" in the OCI image
 * specification.
 */
import { createHash, type Hash } from "node:crypto";
import { describeValue, isRecord } from "../../../../scenarios/shape.ts";
import { BadImage } from "../problem.ts";
import { type Extent, readStart } from "./bytes.ts";
import type { Members } from "./members.ts";

/** A member, with the digest that its stored bytes must have. */
export interface Blob {
  readonly name: string;
  readonly digest?: string | undefined;
}

/** The defaults of an image, with the field names of Docker. Durations are in nanoseconds. */
export interface ImageConfig {
  readonly Env?: readonly string[];
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  readonly Shell?: readonly string[];
  readonly WorkingDir?: string;
  readonly User?: string;
  readonly StopSignal?: string;
  readonly Volumes?: { readonly [path: string]: unknown };
  readonly ExposedPorts?: { readonly [port: string]: unknown };
  readonly Healthcheck?: {
    readonly Test?: readonly string[];
    readonly Interval?: number;
    readonly Timeout?: number;
    readonly StartPeriod?: number;
    readonly StartInterval?: number;
    readonly Retries?: number;
  };
}

type Fields = { readonly [field: string]: unknown };
const documentBytesMax = 2 ** 23;

/** A value of another type counts as empty. */
export const fieldsOf = (value: unknown): Fields => (isRecord(value) ? value : {});
/** A value of another type counts as empty. */
export const itemsOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
export const isText = (value: unknown): value is string => typeof value === "string";

/** A digest becomes a part of paths, so its form is checked first. @throws BadImage */
export function asDigest(value: unknown): string {
  if (isText(value) && /^(?:sha256:[\da-f]{64}|sha512:[\da-f]{128})$/.test(value)) return value;
  throw new BadImage(`it has ${describeValue(value)} in place of a digest`);
}

/** Begins a hash with the digest's algorithm. */
export const hashFor = (digest: string): Hash => createHash(digest.slice(0, 6));

/** Finishes the hash. @throws BadImage */
export function checkDigest(hash: Hash, expected: string, subject: string): void {
  const found = `${expected.slice(0, 7)}${hash.digest("hex")}`;
  if (found !== expected) throw new BadImage(`${subject} has the wrong digest ${found}`);
}

/** @throws BadImage */
export function extentOf(members: Members, { name }: Blob): Extent {
  const extent = members(name);
  if (extent === undefined) throw new BadImage(`${name} is missing`);
  return extent;
}

/** Returns the value without its nulls, which Go writes for empty lists, and the SHA-256. @throws BadImage */
export function readDocument(members: Members, blob: Blob): { readonly value: unknown; readonly digest: string } {
  const extent = extentOf(members, blob);
  if (extent.sizeBytes > documentBytesMax) throw new BadImage(`${blob.name} has more than ${documentBytesMax} bytes`);
  const bytes = readStart(extent, documentBytesMax);
  if (blob.digest !== undefined) checkDigest(hashFor(blob.digest).update(bytes), blob.digest, blob.name);
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes), (_, each) => each ?? undefined);
    return { value, digest: `sha256:${createHash("sha256").update(bytes).digest("hex")}` };
  } catch (cause) {
    throw new BadImage(`${blob.name} is not valid JSON`, { cause });
  }
}

const areTexts = (value: unknown): boolean => Array.isArray(value) && [...value].every(isText);
const configChecks: { readonly [Field in keyof ImageConfig]-?: (value: unknown) => boolean } = {
  Env: areTexts,
  Entrypoint: areTexts,
  Cmd: areTexts,
  Shell: areTexts,
  WorkingDir: isText,
  User: isText,
  StopSignal: isText,
  Volumes: isRecord,
  ExposedPorts: isRecord,
  Healthcheck: (value) =>
    isRecord(value) &&
    Object.entries(value).every(([field, each]) => (field === "Test" ? areTexts(each) : typeof each === "number")),
};

/** Keeps the known fields that are set. Docker writes "" for the others. @throws BadImage */
export function asConfig(config: unknown): ImageConfig {
  const fields = Object.entries(configChecks).flatMap(([field, isValid]) => {
    const value = fieldsOf(config)[field];
    if (value === undefined || value === "") return [];
    if (!isValid(value)) throw new BadImage(`the field ${field} of its configuration has the wrong type`);
    return [[field, value]];
  });
  return Object.fromEntries(fields);
}
