/*
 * Finds the line of a Go program that has made a call. When its request arrives, the goroutine still waits in the method
 * of the client. A call that the client makes by itself, such as a keep-alive or a resumed watch, has no such line.
 */
import type { HistoryEvent } from "../../history/history.ts";
import { type Frame, frameText, goroutinesIn, isOfGo, isOwn } from "./stacks.ts";

/** For example "call 7" or "watch 2". Undefined: the event begins neither. */
export function markOf(event: HistoryEvent): string | undefined {
  if (event.type === "call") return `call ${event.id}`;
  return event.type === "watchOpen" ? `watch ${event.watch}` : undefined;
}

const ofClient = /^(?:go\.etcd\.io\/|github\.com\/coreos\/etcd\/|google\.golang\.org\/)/;
const placesMax = 3;

/**
 * Returns the caller of the client, and also the user's line if the caller is a library. Several goroutines may wait in
 * the same method; all their places are then named.
 *
 * @param path the gRPC method
 */
export function placeOfCall(path: string, stacks: readonly string[]): string | undefined {
  const method = path.replace(/.*\//, "");
  const isMethod = ({ function: name }: Frame): boolean =>
    name.endsWith(`Client).${method}`) || name.endsWith(`(*watcher).${method}`);
  const places = goroutinesIn(stacks).flatMap(({ frames }) => {
    const position = frames.findLastIndex(isMethod);
    const callers = position < 0 ? [] : frames.slice(position + 1).filter((frame) => !isOfGo(frame));
    const named = new Set([
      callers.find((frame) => !ofClient.test(frame.function)) ?? callers.at(-1),
      callers.find(isOwn),
    ]);
    const texts = [...named].flatMap((frame) => (frame === undefined ? [] : frameText(frame)));
    return texts.length === 0 ? [] : texts.join(", called by ");
  });
  return places.length === 0 ? undefined : [...new Set(places)].slice(0, placesMax).join(" or ");
}
