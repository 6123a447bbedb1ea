/*
 * What the store file of a subject says about it.
 */
import { expandedStore, factsOf, type StoreFacts } from "../../scenarios/targets/store/facts.ts";
import { functionsOf } from "./flawed-store.ts";
import type { StoreSubject } from "./subjects.ts";

/** The file of a subject, without `start` and `connect`. */
export const partsOfSubject = ({
  promises = ["linearizable-writes", "linearizable-reads", "durable"],
  calls = ["read", "write", "compareAndSet"],
  except = {},
  flaws = [],
}: StoreSubject) => ({
  ...({ nodes: 1, ports: ["client"], failoverMs: 300, promises, except } as const),
  ...Object.fromEntries(Object.entries(functionsOf(flaws)).filter(([name]) => calls.some((each) => each === name))),
});

export const factsOfSubject = (subject: StoreSubject): StoreFacts =>
  factsOf(expandedStore({ ...partsOfSubject(subject), connect: () => undefined }));
