/*
 * Decodes the values that kube-apiserver stores. Built-in kinds are "k8s\0" and a protobuf envelope with kind and
 * content; custom resources are JSON. Source: Kubernetes API concepts, protobuf encoding.
 */

import { isMessage, type Message } from "@bufbuild/protobuf";
import { stringify } from "yaml";
import { type KeyValue, KeyValueSchema } from "../../../core/wire/gen/mvccpb/kv_pb.ts";
import { ProtoError, ProtoFields } from "../proto-fields.ts";
import { decodeMessage, hasSchema } from "./message.ts";

/** Returns the object; undefined for any other value. The field `undecoded` explains what is missing. */
export function objectOf(value: Uint8Array): object | undefined {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  const head = bytes.toString("latin1", 0, 200);
  const [, provider, key] = /^k8s:enc:(\w+):v\d+:([^:]*):/.exec(head) ?? [];
  if (provider !== undefined)
    return { undecoded: `encrypted by ${provider} with the key ${key}; read it with kubectl` };
  if (head.startsWith("{")) return customResourceOf(bytes);
  if (!head.startsWith("k8s\0")) return undefined;
  try {
    return builtInOf(new ProtoFields(bytes.subarray(4)));
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    return { undecoded: `${error.message}; omit --decode to see the bytes` };
  }
}

function builtInOf(envelope: ProtoFields): object {
  const apiVersion = envelope.message(1).text(1);
  const kind = envelope.message(1).text(2);
  // The package of rbac.authorization.k8s.io/v1 is rbac.v1.
  const type = `${apiVersion.includes("/") ? apiVersion.replace(/(\..*k8s\.io)?\//, ".") : `core.${apiVersion}`}.${kind}`;
  if (hasSchema(type)) return { apiVersion, kind, ...decodeMessage(type, envelope.message(2)) };
  // The first field of every kind is its metadata.
  const metadata = decodeMessage("meta.v1.ObjectMeta", envelope.message(2).message(1));
  return { apiVersion, kind, metadata, undecoded: "all other fields, because the schema of this kind is not included" };
}

function customResourceOf(bytes: Buffer): object | undefined {
  try {
    const object: object = JSON.parse(bytes.toString());
    return "apiVersion" in object && "kind" in object ? object : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces a value that is an object by a YAML document. Kubernetes reads YAML 1.1, where `on` needs quotes. */
export function withYaml(keyValue: KeyValue): KeyValue {
  const object = objectOf(keyValue.value);
  if (object === undefined) return keyValue;
  const text = stringify(object, { version: "1.1", lineWidth: 0, indentSeq: false });
  return { ...keyValue, value: Buffer.from(`---\n${text.slice(0, -1)}`) };
}

/** The further fields of a message in etcdctl's JSON: a key-value gets `object` beside `value`. */
export function jsonFields(message: Message): readonly string[] {
  const object = isMessage(message, KeyValueSchema) ? objectOf(message.value) : undefined;
  return object === undefined ? [] : [`"object":${JSON.stringify(object)}`];
}
