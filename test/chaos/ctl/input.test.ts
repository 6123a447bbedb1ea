import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { InputLines, readInput } from "../../../chaos/ctl/etcdctl/input.ts";
import { wordsOf } from "../../../chaos/ctl/etcdctl/operands.ts";

async function* endless(piece: Buffer): AsyncGenerator<Buffer> {
  for (;;) yield piece;
}

async function* pieces(...all: readonly (string | Buffer)[]): AsyncGenerator<Buffer> {
  for (const piece of all) yield Buffer.from(piece);
}

async function linesOf(input: AsyncIterable<Buffer>): Promise<string[]> {
  const reader = new InputLines(input);
  const lines: string[] = [];
  for (let line = await reader.next(); line !== undefined; line = await reader.next()) lines.push(line);
  return lines;
}

const letters = Buffer.alloc(2 ** 24, "a");
const tooLarge = (limit: string) => `standard input is too large: the limit for this kind of file is ${limit}`;

test("lines may arrive in any pieces", async () => {
  expect(await linesOf(pieces("p", "ut a", " b\nget", " a\n\n"))).toEqual(["put a b", "get a", ""]);
  expect(await linesOf(pieces(gzipSync("get a\n")))).toEqual(["get a"]);
});

test("commands are refused at their limit, also in one line and after decompression", async () => {
  await expect(linesOf(endless(letters))).rejects.toThrow(tooLarge("64 MiB"));
  const compressed = gzipSync(letters, { level: 1 });
  await expect(linesOf(pieces(...Array.from({ length: 5 }, () => compressed)))).rejects.toThrow(tooLarge("64 MiB"));
});

test("a value without an end is refused at its limit", async () => {
  await expect(readInput(endless(letters))).rejects.toThrow(tooLarge("512 MiB"));
});

test("a quoted word may be longer than the stack of a regular expression", () => {
  expect(wordsOf(`put k "${letters}"`).map(({ length }) => length)).toEqual([3, 1, letters.length]);
});
