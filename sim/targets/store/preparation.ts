/*
 * Asks a store file for the files and the command of each node. Its functions use Node's own file system, so they get a
 * real directory. Its path is then replaced by the one that the node has on its simulated disk.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { factsOf, identityAt } from "../../../scenarios/targets/store/facts.ts";
import type { Store, StoreNode, StoreNodes } from "../../../scenarios/targets/store/store.ts";
import { errorOf, type StoreError } from "../../../scenarios/targets/store/store-error.ts";
import { storeFunctions } from "../../../scenarios/targets/store/store-functions.ts";
import { ipText } from "../../machine/net/network.ts";

export const dataDirectory = "/data";
/** The clients run on 10.0.1.1, and the nodes from 10.0.0.1 on. */
export const clientsIp = 0x0a00_0101;
export const ipOf = (position: number): number => 0x0a00_0001 + position;
const firstPort = 7_001;

/** A folder has neither bytes nor a target. */
export interface DataFile {
  /** Below the data directory. */
  readonly path: string;
  readonly permissions: number;
  readonly bytes?: Uint8Array;
  /** Of a symbolic link. */
  readonly target?: string;
}

export type Commands = readonly (readonly string[])[];

export interface PreparedNode {
  /** Each comes after its folder. */
  readonly files: readonly DataFile[];
  /** These run one after the other, before the first start. */
  readonly initialize: Commands;
  readonly commands: Commands;
}

export function nodesOf(store: Store): StoreNodes {
  const facts = factsOf(store);
  const ports = Object.fromEntries(facts.ports.map((name, position) => [name, firstPort + position]));
  const nodeAt = (position: number): StoreNode => {
    const identity = identityAt(facts, position);
    return { name: `n${identity.id}`, ...identity, host: ipText(ipOf(position)), ports, directory: dataDirectory };
  };
  return [nodeAt(0), ...Array.from({ length: facts.nodes - 1 }, (_, other) => nodeAt(other + 1))];
}

/** @param limited makes each call of the file */
export async function prepareNodes(
  store: Store,
  limited = (work: () => unknown) => work(),
): Promise<readonly PreparedNode[] | { readonly error: StoreError }> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "faultline-prepare-")));
  const inRoot = (node: StoreNode): StoreNode => ({ ...node, directory: join(root, node.name) });
  const [first, ...others] = nodesOf(store);
  const nodes: StoreNodes = [inRoot(first), ...others.map(inRoot)];
  const simulated = (text: string): string =>
    nodes.reduce((changed, { directory }) => changed.replaceAll(directory, dataDirectory), text);
  let method: "prepare" | "initialize" | "start" = "prepare";
  const call = (node: StoreNode): unknown => limited(() => store[method]?.(node, nodes));
  try {
    for (const { directory } of nodes) mkdirSync(directory);
    for (const node of nodes) await call(node);
    const prepared: PreparedNode[] = [];
    for (const node of nodes) {
      method = "initialize";
      const initialize = storeFunctions.initialize.checked(await call(node), 0, []);
      method = "start";
      const commands = storeFunctions.start.checked(await call(node), 0, []);
      prepared.push({
        initialize: initialize.map((words) => words.map(simulated)),
        commands: commands.map((words) => words.map(simulated)),
        files: filesIn(node.directory, simulated),
      });
    }
    return prepared;
  } catch (thrown) {
    return { error: errorOf(method, thrown) };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function filesIn(directory: string, simulated: (text: string) => string): PreparedNode["files"] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .sort()
    .map((path) => {
      const stat = statSync(join(directory, path));
      // The mask of this machine must not change the run.
      const permissions = stat.mode & 0o700;
      if (stat.isDirectory()) return { path, permissions };
      return {
        path,
        permissions,
        bytes: Buffer.from(simulated(readFileSync(join(directory, path), "latin1")), "latin1"),
      };
    });
}
