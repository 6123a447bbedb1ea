/*
 * Defragmentation on a disk without space for a second copy.
 */
import fs, { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { defragment } from "../../../chaos/member/backend/defragment.ts";
import { openBackend } from "../../../chaos/member/backend.ts";

test("a copy that does not fit on the disk is refused before it takes space", async () => {
  const directory = mkdtempSync(join(tmpdir(), "faultline-space-"));
  const { backend } = openBackend(directory);
  const nearlyFull = { ...fs.statfsSync(directory), bavail: 10, bsize: 1_000 };
  vi.spyOn(fs, "statfsSync").mockReturnValue(nearlyFull);
  syncBuiltinESMExports();
  try {
    backend.put("key", new Uint8Array([1]), new Uint8Array(100_000));
    await expect(defragment(backend)).rejects.toThrow(/^the copy needs \d+ bytes, but only 10000 are free; free some/);
    expect(readdirSync(directory)).toEqual(["db-1"]);
    expect(backend.get("key", new Uint8Array([1]))).toHaveLength(100_000);
  } finally {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    backend.close();
    rmSync(directory, { recursive: true, force: true });
  }
});
