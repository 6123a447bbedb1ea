/*
 * What the store file of a subject says about it.
 */
import type { StoreFacts } from "../../scenarios/server/store/facts.ts";
import type { StoreSubject } from "./subjects.ts";

export const factsOfSubject = ({
  promises = ["linearizable-writes", "linearizable-reads", "durable"],
  calls = ["read", "write", "compareAndSet"],
  exceptFaults = [],
}: StoreSubject): StoreFacts => ({ nodes: 1, ports: ["client"], failoverMs: 300, promises, exceptFaults, has: calls });
