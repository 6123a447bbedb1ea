/*
 * Which data the load of a store may have: how large its values and items are, and whether it deletes keys.
 */
import type { Random } from "../../../core/index.ts";
import type { Untested } from "../../verdict/untested.ts";
import { largeBytesMax, largeName, wideBytesMax, wideName } from "../../workloads/large-values.ts";
import type { Slot } from "../../workloads/workload.ts";
import { excepts } from "./contract.ts";
import type { StoreFacts } from "./facts.ts";

const usualValueBytes = 1_024;
/** A file that keeps a whole list in one value needs room for its brackets and quotes. */
const framingBytes = 32;
/** The largest item of a store that states no limit. */
export const usualItemBytes = usualValueBytes - framingBytes;

/** No value of a load is larger. */
export const valueBytesMaxOf = ({ limits }: StoreFacts): number => limits?.valueBytesMax ?? usualValueBytes;

/** The size of the largest value that a search writes. */
export const largestValueBytesOf = (store: StoreFacts): number => Math.min(valueBytesMaxOf(store), largeBytesMax);

/** 0: all items are short. */
export function itemBytesMaxOf(store: StoreFacts): number {
  const stated = largestValueBytesOf(store) - framingBytes;
  return excepts(store, "large-items") ? 0 : Math.min(stated, store.itemBytesMax ?? stated);
}

/** Without `read`, no final read could show that a key has returned. */
export const canDelete = (store: StoreFacts): boolean =>
  store.has.includes("remove") &&
  store.has.includes("read") &&
  !excepts(store, "deletes") &&
  store.withoutDeletes === undefined;

/** The facts for the loads of a store whose deletes and large items no baseline run has tried. */
export const withPlainData = (store: StoreFacts): StoreFacts => ({
  ...store,
  itemBytesMax: 0,
  withoutDeletes: "no baseline run has tried them",
});

/** Lists what the trial has switched off as not tested. */
export function dataGapsOf({ withoutDeletes, withoutUtf8, itemBytesMax }: StoreFacts): Untested[] {
  const gap = (name: string, seen: string): Untested[] => {
    const reason = `in the baseline run, ${seen}`;
    return [{ kind: "check", name, reason, isLasting: true }];
  };
  const items = itemBytesMax === 0 ? "stay short" : `have at most ${itemBytesMax} bytes`;
  return [
    ...(withoutDeletes === undefined ? [] : gap("deletes", withoutDeletes)),
    ...(withoutUtf8 === undefined ? [] : gap("utf8", `${withoutUtf8}, so all values are ASCII`)),
    ...(itemBytesMax === undefined ? [] : gap("large-items", `no read returned a large item whole, so items ${items}`)),
  ];
}

/** A smaller value would hardly be longer than its name. */
export const largeBytesMin = 32;
/** The short items of a list need less room than this. */
const shortItemsBytes = 8_192;
/** Each read of a shared list carries all its items. */
const sharedBytesMax = 65_536;
/** Each list costs a final read. After this many of about one size, further ones become ever rarer. */
const certainLists = 4;

/**
 * Returns the function that places the large items of one plan. A file may keep a whole list in one value, so they
 * never make a list larger than `valueBytesMax`: an item for which the shared lists have no room gets a list of its own.
 * So does each wide item, whose letters have several bytes.
 */
export function largeItemsOf(
  store: StoreFacts,
  random: Random,
): (callId: number, wantedBytes: number | "wide") => Slot["large"] {
  const bytesMax = itemBytesMaxOf(store);
  const countsByMagnitude = new Map<number, number>();
  let roomBytes = Math.min(sharedBytesMax, (bytesMax - shortItemsBytes) / 2);
  return (callId, wantedBytes) => {
    const isWide = wantedBytes === "wide";
    const bytes = Math.min(isWide ? wideBytesMax : wantedBytes, bytesMax);
    if (bytes < largeBytesMin) return undefined;
    const item = (isWide ? wideName : largeName)("i", callId, bytes);
    if (!isWide && bytes <= roomBytes) {
      roomBytes -= bytes;
      return { item };
    }
    const count = 1 + (countsByMagnitude.get(Math.clz32(bytes)) ?? 0);
    countsByMagnitude.set(Math.clz32(bytes), count);
    return random.below(count) < certainLists ? { item, ownKey: `large${callId}` } : undefined;
  };
}
