/*
 * Sends each option of /v2/keys with each method that takes it, beside random other options, to files, directories and
 * missing keys. A model of the tree gives the right answers, listings and events.
 */

import { oneOf } from "../../../../random-values.ts";
import type { Work } from "../../../../run/work.ts";
import { decoded } from "../story/member-api.ts";
import { CallFailed } from "../story/outcomes.ts";
import { asTexts, catchUp, expectEqual, type Story } from "../story/story.ts";
import { type Answer, errors, type Node, send } from "../story/v2-client.ts";

type Options = {
  readonly [Flag in "dir" | "prevExist" | "refresh" | "recursive" | "noValueOnSuccess" | "sorted" | "quorum"]?: boolean;
} & { readonly value?: string; readonly ttl?: number; readonly prevValue?: string; readonly prevIndex?: number };

interface Entry {
  /** Undefined for a directory. */
  readonly value: string | undefined;
  readonly expires: boolean;
  readonly index?: number | undefined;
}
type Tree = Map<string, Entry>;

/** No run lasts that long, even if its clocks jump. */
const ttl = 100_000_000;
const verbs = ["PUT", "POST", "GET", "DELETE"] as const;
type Verb = (typeof verbs)[number];

/** The options of each method, for a key that has this entry now. */
function optionsFor(entry: Entry | undefined): { readonly [Name in Verb]: readonly Options[] } {
  const [prevValue, prevIndex] = [entry?.value || "none", entry?.index ?? 1];
  const conditions = [{ prevValue }, { prevIndex }, { prevValue: "other" }, { prevIndex: prevIndex + 1 }];
  const kinds = [{}, { dir: true, value: "" }, { ttl }];
  const refresh = { refresh: true, ttl, value: "" };
  return {
    PUT: [
      ...[...kinds, ...conditions, { prevExist: true }, { prevExist: false }, { noValueOnSuccess: true }],
      ...[refresh, { ...refresh, prevExist: true }, { ...refresh, prevIndex }],
    ],
    POST: kinds,
    GET: [{}, { recursive: true }, { sorted: true }, { quorum: true }],
    DELETE: [{}, { dir: true }, { recursive: true }, ...conditions],
  };
}

/** Each option first meets a file or a directory on which it can succeed, and then a random key. */
export function* v2Options(story: Story): Work {
  const root = `/${story.name}`;
  const tree: Tree = new Map();
  const events: string[] = [];
  const waitIndex = Number(yield* catchUp(story.anyMember())) + 1;
  let values = 0;
  function* request(verb: Verb, path: string, options: Options): Work {
    if (verb === "GET") return yield* expectListing(story, tree, path, options);
    const value = verb === "DELETE" ? {} : { value: `v${++values}` };
    events.push(...(yield* write(story, tree, { verb, path, options: { ...value, ...options } })));
  }
  for (const verb of verbs) {
    for (const [turn, { recursive }] of optionsFor(undefined)[verb].entries()) {
      const file = `${root}/plain/file`;
      if (tree.has(file) && tree.get(file)?.value === undefined) yield* request("DELETE", file, { dir: true });
      if (!tree.has(file)) yield* request("PUT", file, {});
      const fitting = verb === "POST" || verb === "GET" || recursive ? `${root}/plain` : file;
      yield* request(verb, fitting, optionsFor(tree.get(fitting))[verb][turn] ?? {});
      const path = root + oneOf(story.random, ["/a", "/a/b", "/a/b/c", "/a-b", "/a/_hidden", "/plain"]);
      const chosen = optionsFor(tree.get(path))[verb].filter((_, at) => at === turn || story.chance(10));
      yield* request(verb, path, Object.assign({}, ...chosen));
    }
  }
  yield* expectListing(story, tree, root, { recursive: true });
  if (story.stage.config.autoCompactionPeriodMs === 0) yield* expectStream(story, { root, waitIndex }, events);
  else story.stage.skip("an automatic compaction may remove the events of its stream");
}

interface Write {
  readonly verb: Exclude<Verb, "GET">;
  readonly path: string;
  readonly options: Options;
}

/** Sends the write, and applies it to the model. Returns its event, if a watch of the whole tree gets one. */
function* write(story: Story, tree: Tree, request: Write): Work<readonly string[]> {
  const { verb, options } = request;
  const what = `${verb} ${request.path} ${JSON.stringify(options)}`;
  const action = outcomeOf(tree, request);
  const { node, prevNode, ...answer } = yield* send(story.anyMember(), verb, request.path, options);
  expectEqual("v2-differs", `the result of ${what}`, answer.action ?? answer.errorCode, action);
  if (typeof action === "number") return [];
  const path = verb === "POST" ? `${request.path}/${node?.key.split("/").at(-1)}` : request.path;
  const before = tree.get(path);
  const refreshes = options.refresh === true && action !== "create";
  if (verb === "DELETE") for (const gone of [path, ...pathsBelow(tree, path)]) tree.delete(gone);
  else {
    const isDirectory = action === "set" || action === "create" ? options.dir : before?.value === undefined;
    const value = isDirectory ? undefined : refreshes ? before?.value : options.value;
    for (const parent of parentsOf(path)) tree.set(parent, tree.get(parent) ?? { value: undefined, expires: false });
    tree.set(path, { value, expires: options.ttl !== undefined, index: node?.modifiedIndex });
  }
  expectEqual(
    "v2-differs",
    `the key, the value and the previous node in the answer to ${what}`,
    [node?.key, node?.value, prevNode && linesOf(prevNode)[0]],
    options.noValueOnSuccess
      ? [undefined, undefined, undefined]
      : [path, tree.get(path)?.value, before && lineOf(path, before)],
  );
  yield* expectListing(story, tree, path, { quorum: true });
  return refreshes || path.includes("/_") ? [] : [`${action} ${path}`];
}

/** Returns the action of a write that succeeds, or else its error code. */
function outcomeOf(tree: Tree, { verb, path, options }: Write): string | number {
  if (isBelowFile(tree, verb === "POST" ? `${path}/new` : path)) return errors.notDirectory;
  if (verb === "POST") return "create";
  const { prevExist, prevValue, prevIndex, refresh, dir, recursive } = options;
  const entry = tree.get(path);
  const compares = prevValue !== undefined || prevIndex !== undefined;
  if (prevExist === false) return entry === undefined ? "create" : errors.exists;
  if (entry === undefined) return verb === "DELETE" || compares || prevExist || refresh ? errors.notFound : "set";
  if (entry.value === undefined) {
    if (compares) return errors.notFile;
    if (verb === "PUT") return prevExist && options.value === "" ? "update" : errors.notFile;
    if (!dir && !recursive) return errors.notFile;
    return recursive || pathsBelow(tree, path).length === 0 ? "delete" : errors.notEmpty;
  }
  const matches = (prevValue ?? entry.value) === entry.value && (prevIndex ?? entry.index) === entry.index;
  if (!matches) return errors.compareFailed;
  if (verb === "DELETE") return compares ? "compareAndDelete" : "delete";
  return compares ? "compareAndSwap" : prevExist ? "update" : "set";
}

/** The model learns the index of a write whose answer had no node. */
function* expectListing(story: Story, tree: Tree, path: string, options: Options): Work {
  const member = story.anyMember();
  if (!options.quorum) yield* catchUp(member);
  const { node, errorCode } = yield* send(member, "GET", path, options);
  const what = `the answer to GET ${path} ${JSON.stringify(options)} at ${member.name}`;
  const entry = tree.get(path);
  if (entry === undefined)
    return expectEqual("v2-differs", what, errorCode, isBelowFile(tree, path) ? errors.notDirectory : errors.notFound);
  const listingOf = (top: string): string[] =>
    [...tree]
      .filter(([each]) => parentsOf(each).at(-1) === top && !each.startsWith(`${top}/_`))
      .sort(([a], [b]) => asTexts(a, b))
      .flatMap(([each, child]) => [lineOf(each, child), ...(options.recursive ? listingOf(each) : [])]);
  expectEqual("v2-differs", what, node ? linesOf(node) : errorCode, [lineOf(path, entry), ...listingOf(path)]);
  tree.set(path, { ...entry, index: entry.index ?? node?.modifiedIndex });
}

function* expectStream(
  story: Story,
  { root, waitIndex }: { readonly root: string; readonly waitIndex: number },
  events: readonly string[],
): Work {
  const route = `/v2/keys${root}?wait=true&stream=true&recursive=true&waitIndex=${waitIndex}`;
  const lines = yield* story.anyMember().httpLines("GET", route, events.length);
  const answers = lines.map((line): Answer => decoded(route, () => JSON.parse(line)));
  if (answers.length < events.length) throw new CallFailed(`GET ${route}`, "the stream has ended early");
  const got = answers.map(({ action, node }) => `${action} ${node?.key}`);
  expectEqual("v2-watch-differs", `the events in the stream of ${root}`, got, events);
}

const lineOf = (path: string, { value, expires }: Entry): string =>
  `${path}${value === undefined ? "/" : `=${value}`}${expires ? " with a TTL" : ""}`;

const linesOf = ({ key, value, expiration, nodes = [] }: Node): string[] => [
  lineOf(key, { value, expires: expiration !== undefined }),
  ...nodes.flatMap(linesOf),
];

/** From the top down, without the root. */
const parentsOf = (path: string): string[] =>
  [...path.matchAll(/\//g)].slice(1).map(({ index }) => path.slice(0, index));

const pathsBelow = (tree: Tree, path: string): string[] =>
  [...tree.keys()].filter((each) => each.startsWith(`${path}/`));

const isBelowFile = (tree: Tree, path: string): boolean =>
  parentsOf(path).some((parent) => tree.get(parent)?.value !== undefined);
