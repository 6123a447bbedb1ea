/*
 * A stored record with a flipped bit is not returned.
 */
import { expect } from "vitest";
import { bytesOfText, openRecord, sealRecord } from "../../../core/index.ts";

export function reproduce(): void {
  const key = bytesOfText("account");
  const stored = sealRecord("key", key, bytesOfText("1000"), new Uint8Array(8));
  expect(openRecord("key", key, stored)).toEqual(bytesOfText("1000"));
  stored.set(bytesOfText("9"));
  expect(openRecord("key", key, stored)).toBeUndefined();
}
