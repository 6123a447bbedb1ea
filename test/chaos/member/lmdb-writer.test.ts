/*
 * Files that an install writes directly are compared with a map, through LMDB itself and through the check of its pages.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { problemOfBackend } from "../../../chaos/member/backend/check.ts";
import { Install } from "../../../chaos/member/backend/install.ts";
import { closeEnvironment } from "../../../chaos/member/backend/lmdb-environment.ts";
import { type LmdbBackend, openBackend } from "../../../chaos/member/backend.ts";
import { type BackendInstall, bytesOfText, emptyBytes, textOfBytes } from "../../../core/index.ts";
import { SimRandom } from "../../../sim/machine/random.ts";

let directory = "";
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "faultline-lmdb-writer-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

type Content = Map<string, string>;

function fill(install: BackendInstall, content: Content): void {
  for (const [key, value] of content) install.put("key", bytesOfText(key), bytesOfText(value));
  install.finish();
}

function expectContent(backend: LmdbBackend, content: Content): void {
  const found: string[] = [];
  backend.scanLent("key", { from: emptyBytes, to: undefined }, (key, value) => {
    found.push(textOfBytes(key));
    return content.get(textOfBytes(key)) === textOfBytes(value);
  });
  expect(found).toEqual([...content.keys()].sort());
  // A lookup uses the branch pages, which a scan does not compare with its key.
  const isFound = (key: string): boolean => {
    const value = backend.get("key", bytesOfText(key));
    return value !== undefined && textOfBytes(value) === content.get(key);
  };
  expect(found.filter((key) => !isFound(key))).toEqual([]);
}

const contentOf = (count: number, keyBytes: () => number, valueBytes: (number: number) => number): Content =>
  new Map(
    Array.from({ length: count }, (_none, number) => [
      String(number).padStart(6, "0").padEnd(keyBytes(), "k"),
      "".padEnd(valueBytes(number), `${number},`),
    ]),
  );

const random = new SimRandom(1);
const cases: readonly (readonly [string, Content])[] = [
  ["no entries", new Map()],
  [
    "many small entries",
    contentOf(
      20_000,
      () => 8,
      (number) => number % 40,
    ),
  ],
  [
    "keys of all lengths",
    contentOf(
      3_000,
      () => 6 + random.below(506),
      () => random.below(1_500),
    ),
  ],
  [
    "values around the size that needs overflow pages",
    contentOf(
      60,
      () => 6,
      (number) => 1_990 + number,
    ),
  ],
  [
    "values around the size of a page",
    contentOf(
      60,
      () => 7,
      (number) => 4_050 + number,
    ),
  ],
  [
    "values of megabytes",
    contentOf(
      8,
      () => 6,
      (number) => number * 400_000,
    ),
  ],
];

test.each(cases)("LMDB reads and changes a file with %s", (_name, written) => {
  const content = new Map(written);
  const { backend } = openBackend(directory);
  fill(backend.beginInstall(), content);
  expect(problemOfBackend(join(directory, "db-2"))).toBeUndefined();
  expectContent(backend, content);
  const view = backend.openView();
  // Three rounds, so that LMDB also reuses pages of the written file.
  for (const round of [0, 1, 2]) {
    for (const key of [...content.keys()].filter(() => random.below(2) === 0)) {
      backend.delete("key", bytesOfText(key));
      content.delete(key);
      if (random.below(3) > 0) continue;
      const added = `${key.slice(0, 6)}+${round}`;
      content.set(added, "v".repeat(random.below(5_000)));
      backend.put("key", bytesOfText(added), bytesOfText(content.get(added) ?? ""));
    }
    backend.commit();
    if (round > 0) continue;
    const isKept = ([key, value]: [string, string]) => view.get("key", bytesOfText(key))?.length === value.length;
    expect([...written].every(isKept)).toBe(true);
    view.close();
  }
  backend.close();
  const reopened = openBackend(directory).backend;
  expectContent(reopened, content);
  reopened.close();
});

test.each([4_096, 16_384])("every number of leaves gives a valid tree with pages of %i bytes", (pageBytes) => {
  // Two entries fill a leaf, and seven keys a branch page of 4 KiB. The counts reach a third level of branch pages.
  for (let leaves = 1; leaves <= 66; leaves++) {
    const place = join(directory, `${leaves}`);
    fill(
      new Install(place, pageBytes, closeEnvironment),
      contentOf(
        2 * leaves,
        () => 511,
        () => pageBytes / 3,
      ),
    );
    expect(problemOfBackend(place), `${leaves} leaves`).toBeUndefined();
  }
});

test("the last write of a key wins when keys do not ascend", () => {
  const { backend } = openBackend(directory);
  const install = backend.beginInstall();
  for (const [position, key] of ["b", "bb", "bb", "a", "c", "b", "c"].entries()) {
    install.put("key", bytesOfText(key), bytesOfText(`${position}`));
  }
  install.finish();
  expectContent(backend, new Map(Object.entries({ a: "3", b: "5", bb: "2", c: "6" })));
  backend.close();
});
