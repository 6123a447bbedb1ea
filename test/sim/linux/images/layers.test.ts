import { readdirSync, readFileSync } from "node:fs";
import { beforeEach, expect, test } from "vitest";
import { TarReader } from "../../../../sim/linux/images/archive/tar.ts";
import { nodeAt } from "../../../../sim/linux/images/image.ts";
import { type LayerFiles, tarOf } from "../../../kit/images.ts";
import { temporaryFolder } from "../../../kit/temporary-folder.ts";
import { folderWith, isolate, legacyArchive, prepared } from "./prepared.ts";

beforeEach(() => void isolate());
const imageOf = (...layers: (LayerFiles | Buffer)[]) => prepared(folderWith(legacyArchive(layers)));
const long = `${"é".repeat(100)}/`.repeat(4).concat("x");

test.each<[string, (LayerFiles | Buffer)[], string[]]>([
  [
    "a whiteout removes a file or a tree",
    [
      { a: "", "d/b": "", c: "1" },
      { ".wh.a": "", "./.wh.d": "", "e/.wh.f": "" },
    ],
    ["c=1"],
  ],
  ["a whiteout spares its own layer", [{ "d/a": "" }, { "d/b": "2", ".wh.d": "" }], ["d/b=2"]],
  [
    "an opaque directory hides only lower layers",
    [
      { "d/a": "", "d/e/b": "" },
      { "d/e/c": "2", "d/.wh..wh..opq": "", "d/f": "3" },
    ],
    ["d/e/c=2", "d/f=3"],
  ],
  [
    "a parent can be a link",
    [
      { "usr/bin/a": "", bin: { linkpath: "usr/bin" } },
      { "bin/b": "2", "bin/.wh.a": "" },
    ],
    ["bin -> usr/bin", "usr/bin/b=2"],
  ],
  [
    "the whiteouts of a replaced directory do not follow its new link",
    [
      { "l/a": "", "u/a": "1" },
      { l: { linkpath: "u" }, "l/.wh.a": "" },
    ],
    ["l -> u", "u/a=1"],
  ],
  [
    "a name can change its type",
    [
      { "a/x": "", b: "", c: { linkpath: "d" }, "d/y": "1" },
      { a: "2", "b/": "", "c/": "", "c/.wh..wh..opq": "" },
    ],
    ["a=2", "b/", "c/", "d/y=1"],
  ],
  [
    "a hard link keeps the content of a replaced file",
    [{ a: "1" }, { b: { type: "Link", linkpath: "./a" } }, { a: "2" }],
    ["a=2", "b=1"],
  ],
  ["a repeated layer applies again", [{ a: "1" }, { a: "2" }, {}, { a: "1" }], ["a=1"]],
  ["pax records give long names", [{ [long]: "1", l: { linkpath: long } }], [`l -> ${long}`, `${long}=1`]],
  [
    "GNU records give long names",
    [
      {
        L: { type: "NextFileHasLongPath", content: `${long}\0` },
        K: { type: "NextFileHasLongLinkpath", content: "to\0" },
        a: { linkpath: "b" },
      },
    ],
    [`${long} -> to`],
  ],
  ["a layer can end without padding", [tarOf({ a: "1" }).subarray(0, 513)], ["a=1"]],
])("%s", async (_, layers, files) => {
  expect((await imageOf(...layers)).files).toEqual(files);
});

test("files keep their attributes, and hard links share one node", async () => {
  const { root } = await imageOf(
    { "./": { mode: 0o750 }, "d/": { mode: 0o1777, uid: 7 }, a: { mode: 0o4711, uid: 3_000_000, gid: 5 } },
    { "d/b": { type: "Link", linkpath: "a" } },
  );
  expect(root.permissions).toBe(0o750);
  expect(nodeAt(root, "/d")).toMatchObject({ permissions: 0o1777, owner: 7 });
  expect(nodeAt(root, "/a")).toMatchObject({
    permissions: 0o4711,
    owner: 3_000_000,
    group: 5,
    links: 2,
    modifiedMs: 1e12,
  });
  expect(nodeAt(root, "/d/b")).toBe(nodeAt(root, "/a"));
});

test("devices and named pipes are left out with a note", async () => {
  const { files, notes } = await imageOf({ p: "" }, { p: { type: "FIFO" }, "dev/null": { type: "CharacterDevice" } });
  expect(files).toEqual(["dev/"]);
  expect(notes.at(-1)).toMatch(/named pipes of app: \/p$/);
});

test("links lead only to files of the image", async () => {
  const outside = temporaryFolder({ own: "1" });
  const links = {
    a: { linkpath: outside },
    b: { linkpath: `${"../".repeat(9)}${outside}` },
    loop: { linkpath: "loop" },
  };
  const { root } = await imageOf(links, { "a/x": "2", "b/y": "3", "a/.wh.own": "" });
  expect(readdirSync(outside)).toEqual(["own"]);
  const nodes = ["b/x", "a/y", "a/own", "loop"].map((path) => nodeAt(root, path));
  const contents = nodes.map((node) => (node?.type === "file" ? readFileSync(node.realPath, "utf8") : undefined));
  expect(contents).toEqual(["2", "3", undefined, undefined]);
  await expect(imageOf({ h: { type: "Link", linkpath: `${outside}/own` } })).rejects.toThrow("not a file of the image");
});

test.each<[string, LayerFiles | Buffer]>([
  ["lies outside the image", { "a/../../x": "" }],
  ["lies below a loop of links", { a: { linkpath: "a" }, "a/x": "" }],
  ["lies below a file", { a: "", "a/x": "" }],
  ["more than 512 directories", { ["a/".repeat(600)]: "" }],
  ["has the tar type SparseFile", { a: { type: "SparseFile" } }],
  ["is cut off", tarOf({ a: "12" }).subarray(0, 513)],
])("a layer is refused: %s", async (problem, layer) => {
  await expect(imageOf(layer)).rejects.toThrow(new RegExp(`service web .*layer 0/layer.tar: .*${problem}`));
});

test.each([1, 511, 513])("a tar stream can arrive in pieces of %i bytes", (size) => {
  const files = { [long]: "1".repeat(700), empty: "", block: "2".repeat(512) };
  const read: { [path: string]: string } = {};
  const reader = new TarReader(({ path }) => {
    read[path] = "";
    return (bytes) => {
      read[path] += bytes.toString();
    };
  });
  for (let rest = tarOf(files); rest.length > 0; rest = rest.subarray(size)) reader.write(rest.subarray(0, size));
  expect(read).toEqual(files);
});
