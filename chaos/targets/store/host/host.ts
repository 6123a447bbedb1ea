/*
 * The process that runs a store file. The user's code may hang, throw outside a call, print or leave sockets open, so
 * it never runs in the drill's own process. `../store-process.ts` is the other end.
 */

import { inspect } from "node:util";
import { ClientDropper, detoursOf } from "../../../../reports/host/socket-trace.ts";
import type { Cancel } from "../../../../scenarios/run/clients/member-client.ts";
import { factsOf } from "../../../../scenarios/targets/store/facts.ts";
import type { Store, StoreNodes } from "../../../../scenarios/targets/store/store.ts";
import { type CallWorld, StoreCalls, type StoreResult } from "../../../../scenarios/targets/store/store-calls.ts";
import { errorOf, plainError, type StoreError, strayErrorOf } from "../../../../scenarios/targets/store/store-error.ts";
import type { ArgsOf, StoreMethod, ValueOf } from "../../../../scenarios/targets/store/store-functions.ts";
import { dials, recordDials } from "./dials.ts";
import { loadStore, type StoreCode } from "./load.ts";

export type HostApi = typeof control & {
  readonly [Name in StoreMethod]: (node: number, ...args: ArgsOf<Name>) => ValueOf<Name>;
};
export type HostRequest =
  | { readonly id: number; readonly method: keyof HostApi; readonly args: readonly unknown[] }
  | { readonly abandon: number }
  | "ping";
/** `stray`: an error outside any call. `pong` answers `ping`, as soon as the process is free. */
export type HostMessage =
  | { readonly id: number; readonly result: StoreResult }
  | { readonly mistake: StoreError }
  | { readonly stray: StoreError }
  | "ready"
  | "pong";

let loaded: Store | undefined;
let calls: StoreCalls | undefined;
const running = new Map<number, Cancel>();

const world: CallWorld = {
  settle: (work, done) =>
    void (async () => work())().then(
      (value) => done({ value }),
      (thrown: unknown) => done({ thrown }),
    ),
  wait: (delayMs) => new Promise((resolve) => setTimeout(resolve, delayMs)),
  detoursOf,
  dropClient: new ClientDropper().drop,
  failed: (mistake) => send({ mistake }),
  notClosed: (thrown) => process.stderr.write(`close: ${inspect(thrown)}\n`),
};

const control = {
  async load(file: StoreCode) {
    loaded = await loadStore(file);
    return factsOf(loaded);
  },
  place(nodes: StoreNodes): void {
    calls = loaded && new StoreCalls(loaded, nodes, world);
  },
  recordDials,
  dials: () => dials,
};
const isControl = (method: string): method is keyof typeof control => method in control;

function handle(request: HostRequest): void {
  if (request === "ping") send("pong");
  else if ("abandon" in request) {
    running.get(request.abandon)?.();
    running.delete(request.abandon);
  } else {
    const { id, method, args } = request;
    const answer = (result: StoreResult): void => {
      running.delete(id);
      send({ id, result });
    };
    if (isControl(method)) {
      world.settle(
        () => Reflect.apply(control[method], undefined, args),
        (outcome) => answer("value" in outcome ? outcome : { error: errorOf(method, outcome.thrown) }),
      );
    } else if (calls === undefined) answer({ error: plainError(method, "the file is not loaded") });
    else {
      const given = args.slice(1) as ArgsOf<StoreMethod>;
      running.set(
        id,
        calls.call(method, Number(args[0]), given, answer, (error) => answer({ error })),
      );
    }
  }
}

function handleUncaught(thrown: unknown): void {
  process.stderr.write(`unhandled: ${inspect(thrown)}\n`);
  send({ stray: strayErrorOf(thrown) });
}

const send = (message: HostMessage): void => void process.send?.(message);

process.on("message", handle);
process.on("disconnect", () => process.exit());
process.on("uncaughtException", handleUncaught);
process.on("unhandledRejection", handleUncaught);
send("ready");
