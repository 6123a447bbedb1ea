/*
 * kubernetes-objects.json holds objects as kube-apiserver 1.34 stored them and as kubectl returned them, without the
 * resourceVersion, which is not stored.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { objectOf } from "../../../chaos/ctl/kubernetes/decoder.ts";

const samples: { stored: string; returned: { kind: string } }[] = JSON.parse(
  readFileSync(new URL("kubernetes-objects.json", import.meta.url), "utf8"),
);
const decode = (text: string) => objectOf(Buffer.from(text, "latin1"));
const field = (number: number, content: string): string =>
  String.fromCharCode(8 * number + 2, content.length) + content;
const stored = (apiVersion: string, kind: string, content: string): string =>
  `k8s\0${field(1, field(1, apiVersion) + field(2, kind))}${field(2, content)}`;

test.each(samples)("a stored $returned.kind equals the one that kubectl returns", (sample) => {
  expect(decode(atob(sample.stored))).toEqual(sample.returned);
});

test("an unknown kind shows its name and namespace, and an unknown field its number", () => {
  expect(decode(stored("x.test/v1", "Thing", field(1, field(1, "a") + field(3, "b"))))).toMatchObject({
    kind: "Thing",
    metadata: { name: "a", namespace: "b" },
    undecoded: expect.stringContaining("all other fields"),
  });
  expect(decode(stored("v1", "Secret", field(15, "new")))).toMatchObject({ field15: [btoa("new")] });
});

test("encrypted and damaged values say why they are not decoded", () => {
  expect(decode("k8s:enc:aescbc:v1:key1:\xff")).toEqual({
    undecoded: expect.stringContaining("aescbc with the key key1"),
  });
  expect(decode(stored("v1", "Secret", "\n\x09"))).toEqual({ undecoded: expect.stringContaining("invalid protobuf") });
});

test("a custom resource is an object, and other values are not", () => {
  expect(decode('{"apiVersion":"x.test/v1","kind":"Thing"}')).toEqual({ apiVersion: "x.test/v1", kind: "Thing" });
  for (const value of ["", "k8s", "{", '{"a":1}']) expect(decode(value)).toBeUndefined();
});
