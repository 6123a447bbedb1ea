/*
 * Reads the tree of API v2 at one revision. It reads a parent only if it must, so that a user needs no permission above
 * their own directory.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { KeyValue, RangeAnswer, RangeRequest } from "../../../core/index.ts";
import { plainRange } from "../../client/plain-range.ts";
import type { OwnClient } from "../services/client.ts";
import { KeyError } from "./errors.ts";
import { contentOf, directoryKey, fileKey, type Node, nodeOf, parentOf, treeEnd } from "./nodes.ts";

const root: Node = { action: "set", path: "", dir: true, createdIndex: 0, modifiedIndex: 0 };
/** One turn of the event loop decodes one page. Each page counts all remaining keys, so pages of small values grow. */
const page = { firstKeys: 64, keysMax: 4_096, bytes: 1024 * 1024 };

export class TreeView {
  readonly #client: OwnClient;
  readonly #isLinearizable: boolean;
  #revision: number;

  /** @param at a revision, or how the first read finds the current one */
  constructor(client: OwnClient, at: number | "linearizable" | "serializable") {
    this.#client = client;
    this.#isLinearizable = at === "linearizable";
    this.#revision = typeof at === "number" ? at : 0;
  }

  /** Known after the first read. */
  get revision(): number {
    return this.#revision;
  }

  async range(request: Partial<RangeRequest> & Pick<RangeRequest, "key">): Promise<RangeAnswer> {
    const revision = this.#revision;
    const serializable = revision > 0 || !this.#isLinearizable;
    const { header, answer } = await this.#client.call<"range">({ ...plainRange, ...request, revision, serializable });
    this.#revision ||= header.revision;
    return answer;
  }

  async get(key: Uint8Array): Promise<KeyValue | undefined> {
    return (await this.range({ key })).keyValues[0];
  }

  async find(path: string): Promise<Node | undefined> {
    if (path === "") return root;
    return nodeOf((await this.get(directoryKey(path))) ?? (await this.get(fileKey(path))));
  }

  /** @throws KeyError that names the first missing part of the path, or the file in it */
  async require(path: string): Promise<Node> {
    const node = await this.find(path);
    if (node !== undefined) return node;
    const [first = path] = await this.missingDirectories(parentOf(path));
    throw new KeyError("keyNotFound", first, this.#revision);
  }

  /**
   * Returns the directories that do not exist, from the top down to this one.
   *
   * @throws KeyError if a part of the path is a file
   */
  async missingDirectories(path: string): Promise<readonly string[]> {
    const node = await this.find(path);
    if (node === undefined) return [...(await this.missingDirectories(parentOf(path))), path];
    if (!node.dir) throw new KeyError("notDirectory", path, this.#revision);
    return [];
  }

  /** Visits the nodes below a directory, each parent before its children. */
  async visit(path: string, depth: "children" | "all", visit: (node: Node) => void): Promise<void> {
    let limit = page.firstKeys;
    for (let range = contentOf(path); ; await nextTurn()) {
      const { keyValues, more } = await this.range({ ...range, limit });
      for (const node of keyValues.map(nodeOf)) {
        if (node !== undefined && (depth === "all" || parentOf(node.path) === path)) visit(node);
      }
      const last = keyValues.at(-1)?.key;
      if (!more || last === undefined) return;
      const bytes = keyValues.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      limit = Math.min(page.keysMax, 2 * limit, Math.ceil((limit * page.bytes) / bytes));
      // A page that ends inside a child directory continues after that directory.
      const slash = depth === "all" ? -1 : last.indexOf("/".charCodeAt(0), directoryKey(path).length);
      const next = slash < 0 ? [last, Buffer.from("\0")] : [last.subarray(0, slash), Buffer.from("0")];
      range = { key: Buffer.concat(next), rangeEnd: treeEnd(path) };
    }
  }
}
