/*
 * Only sim/node/internals/ may fetch a private part of Node, because it probes each before the first use.
 */
import { expect, test } from "vitest";
import { sourceFiles } from "./sources.ts";

/** The documented methods of a stream also begin with an underscore. A message may name `process.binding`. */
const privateUse =
  /(?<!"|uses )process(?:\.|, ")binding\b|getOwnPropertySymbols|globalDispatcher|[.{"] ?_(?!(?:read|writev?|final|destroy|encoding|request)\b)[a-z]\w+["(:.;]/;

const usersIn = (folders: readonly string[]): readonly string[] =>
  sourceFiles(folders)
    .filter(({ code }) => privateUse.test(code))
    .map(({ path }) => path);

test("the code that runs JavaScript in the simulator uses no private part of Node", () => {
  expect(
    usersIn(["sim/node/sandbox", "sim/targets/client", "sim/node/in-process", "sim/targets", "sim/world"]),
  ).toEqual([]);
});

test("the check sees each file that does", () => {
  const names = ["event-loop", "fetch", "http-parser", "http", "http2", "probe", "readline", "sockets"];
  expect(usersIn(["sim/node/internals"])).toEqual(names.map((name) => `sim/node/internals/${name}.ts`));
});
