/*
 * Keeps a drill from writing into a server that it has not started. Before the first node starts, a process of its own
 * calls each node: an answer over the network then comes from another server, for example at a client's default port.
 */
import { setTimeout as pause } from "node:timers/promises";
import { probeReadOf } from "../../../scenarios/targets/store/facts.ts";
import type { StoreNodes } from "../../../scenarios/targets/store/store.ts";
import { OptionError } from "../../cluster/cluster-error.ts";
import type { LoadedStore } from "./store-cluster.ts";
import { onThisMachine, StoreProcess } from "./store-process.ts";

/** What the calls of a file did while no node ran. */
export interface EarlyCalls {
  /** The address of the other server that has answered. */
  readonly otherServer: string | undefined;
  /** A call has succeeded. A client may also answer by itself, or through another program. */
  readonly wasAnswered: boolean;
  /** The client has dialled none of the ports that the drill gave it, so two clusters would share theirs. */
  readonly hasFixedPorts: boolean;
}

/** @throws OptionError */
export async function callBeforeStart(
  store: LoadedStore,
  place: { readonly nodes: StoreNodes; readonly key: string; readonly logFile: string },
): Promise<EarlyCalls> {
  const { nodes, key, logFile } = place;
  // Failed calls must not change the variables of the process that makes the run.
  const host = new StoreProcess(store.file, logFile);
  try {
    await host.load(nodes);
    await host.ask(onThisMachine(1_000), "recordDials");
    // A read may fail only because `setUp` has not run yet.
    const read = store.has.includes("setUp") ? undefined : probeReadOf(store, key);
    const timeoutMs = onThisMachine(1_000);
    const results = await Promise.all(
      nodes.map((_, node) =>
        read ? host.ask(timeoutMs, read.method, node, ...read.args) : host.ask(timeoutMs, "connect", node),
      ),
    );
    const recorded = await host.ask(timeoutMs, "dials");
    const dials = "value" in recorded ? recorded.value : [];
    const wasAnswered = results.some((result) => "value" in result);
    const given = nodes.flatMap(({ ports }) => Object.values(ports));
    return {
      otherServer: wasAnswered ? dials.find(({ isConnected }) => isConnected)?.address : undefined,
      wasAnswered,
      hasFixedPorts: dials.length > 0 && !dials.some(({ port }) => given.includes(port ?? 0)),
    };
  } finally {
    await host.close();
  }
}

/**
 * Precedes the first call to the started nodes. A node whose port is taken ends soon, and its log says so best.
 *
 * @param check throws if a node has ended
 * @throws OptionError
 */
export async function refuseOtherServer(
  { otherServer, wasAnswered }: EarlyCalls,
  { file }: LoadedStore,
  check: () => void,
): Promise<void> {
  if (!wasAnswered) return;
  const untilMs = performance.now() + onThisMachine(otherServer === undefined ? 200 : 2_000);
  for (; performance.now() < untilMs; await pause(20)) check();
  if (otherServer === undefined) return;
  throw new OptionError(
    `${file.name}: another server answered at ${otherServer} before any node had started, so the drill has written nothing; in start and connect, use the node's host and ports`,
  );
}
