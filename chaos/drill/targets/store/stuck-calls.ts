/*
 * Tells a store that no longer answers from a file that no longer asks, for example because it keeps a dead connection
 * in a variable. Both miss the time limits of a run, but only the second recovers in a new process.
 */
import type { StoreFacts } from "../../../../scenarios/server/store/facts.ts";
import type { StoreProcess } from "./store-process.ts";

type Host = Pick<StoreProcess, "ask">;

export interface Comparison {
  readonly store: StoreFacts;
  /** The positions of the nodes that run. */
  readonly nodes: readonly number[];
  /** No plan uses this key. */
  readonly key: string;
  readonly timeoutMs: number;
  /** The process of the run. */
  readonly used: Host;
  /** Called only if a call fails in `used`. Each call returns the same process. */
  readonly fresh: () => Promise<Host>;
}

/** Returns a function of the file that fails in the process of the run, and works in a new one. */
export async function stuckCallOf({ store, nodes, key, timeoutMs, used, fresh }: Comparison) {
  const writing = store.has.includes("write") ? "write" : "compareAndSet";
  const readers = store.readsAt === "leader" ? [nodes] : nodes.map((node) => [node]);
  const calls = [
    ...(store.has.includes("read") ? readers.map((at) => ({ name: "read", at }) as const) : []),
    { name: writing, at: nodes } as const,
  ];
  for (const { name, at } of calls.filter(({ at }) => at.length > 0)) {
    const ask = (host: Host, node: number) => {
      if (name === "read") return host.ask(timeoutMs, name, node, key);
      if (name === "write") return host.ask(timeoutMs, name, node, key, "5");
      return host.ask(timeoutMs, name, node, key, undefined, "5");
    };
    const works = async (host: Host): Promise<boolean> => {
      for (const node of at) if ("value" in (await ask(host, node))) return true;
      return false;
    };
    const differ = async (): Promise<boolean> => !(await works(used)) && (await works(await fresh()));
    // The store may have recovered between the two calls of the first comparison.
    if ((await differ()) && (await differ())) return name;
  }
  return undefined;
}
