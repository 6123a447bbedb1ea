import { expect, test } from "vitest";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { copyOf } from "../../../../sim/node/cores/copy.ts";
import { StoredFile } from "../../../../sim/node/cores/disk.ts";

/** Each state that a power loss can leave after these steps. */
function statesAfter(steps: (file: StoredFile) => void): string[] {
  const states = Array.from({ length: 100 }, (_, seed) => {
    const file = new StoredFile();
    steps(file);
    file.losePower(new SimRandom(seed));
    return file.records.join("");
  });
  return [...new Set(states)].sort();
}

test("a power loss keeps the synced records, and the first of the later changes", () => {
  const states = statesAfter((file) => {
    file.change({ appended: "a" });
    const synced = file.changes;
    file.change({ appended: "b" });
    file.syncUpTo(synced);
    file.change({ replacement: ["x", "y"] });
    file.change({ appended: "z" });
  });
  expect(states).toEqual(["a", "ab", "xy", "xyz"]);
});

test("a sync that ends after a later one takes nothing back", () => {
  const states = statesAfter((file) => {
    for (const appended of "abc") file.change({ appended });
    file.syncUpTo(2);
    file.syncUpTo(1);
  });
  expect(states).toEqual(["ab", "abc"]);
});

test("a copy is equal, and shares nothing", () => {
  const given = { list: [{ n: 1n }], bytes: Buffer.from("a"), map: new Map([[1, {}]]), none: undefined, no: null };
  const copy = copyOf(given);
  expect(copy).toStrictEqual(given);
  for (const part of [
    (it: typeof given) => it.list[0],
    (it: typeof given) => it.bytes,
    (it: typeof given) => it.map.get(1),
  ])
    expect(part(copy)).not.toBe(part(given));
});

test("a function cannot be copied", () => {
  expect(() => copyOf({ done() {} })).toThrow("could not be cloned");
});

test("data that contains itself is copied", () => {
  const root = { children: [] as object[] };
  root.children.push({ root }, { root });
  expect(copyOf(root)).toEqual(root);
});
