import fc from "fast-check";
import { expect, test, vi } from "vitest";
import { nativeChecksum } from "../../../chaos/member/native-checksum.ts";
import { crc32cBy } from "../../../core/bytes/crc32c.ts";
import { crc32c } from "../../../core/index.ts";

const bytes = Uint8Array.from({ length: 100_000 }, (_none, position) => (position * position) >> 3);

test("the native checksum of any slice equals that of the core", () => {
  const warn = vi.fn();
  const checksum = vi.fn(nativeChecksum({ warn }));
  const slices = fc.record({ from: fc.nat(20_000), to: fc.integer({ min: 20_000, max: bytes.length }) });
  fc.assert(
    fc.property(slices, (slice) => crc32cBy(checksum, bytes, slice) === crc32c(bytes.subarray(slice.from, slice.to))),
  );
  expect(checksum).toHaveBeenCalled();
  expect(warn).not.toHaveBeenCalled();
});

test("without the library, a member warns once and computes the same checksums", () => {
  const warn = vi.fn();
  const checksum = nativeChecksum({ warn }, () => {
    throw new Error("no binary for this platform");
  });
  expect([checksum(bytes), checksum(bytes)]).toEqual([crc32c(bytes), crc32c(bytes)]);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("@node-rs/crc32"), { error: "no binary for this platform" }],
  ]);
});
