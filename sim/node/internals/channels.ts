/*
 * A channel of node:diagnostics_channel gets another prototype while it has subscribers.
 * Source: lib/diagnostics_channel.js of Node.
 */

import { Channel, channel } from "node:diagnostics_channel";
import { probed, requireMembers } from "./probe.ts";

type Methods = Record<"subscribe" | "unsubscribe" | "bindStore", (this: Channel, ...given: unknown[]) => unknown>;

/** That prototype, and Node's own methods in it. @throws NodeReleaseError */
export const activeChannels = probed("the module node:diagnostics_channel", () => {
  const trial = channel(Symbol());
  const subscriber = (): void => undefined;
  trial.subscribe(subscriber);
  const prototype: Methods = Object.getPrototypeOf(trial);
  trial.unsubscribe(subscriber);
  if (Object.is(prototype, Channel.prototype)) throw new Error("a channel keeps its prototype");
  requireMembers(prototype, { subscribe: "function", unsubscribe: "function", bindStore: "function" });
  const { subscribe, unsubscribe, bindStore } = prototype;
  return { prototype, methods: { subscribe, unsubscribe, bindStore } };
});
