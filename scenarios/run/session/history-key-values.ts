/*
 * Converts key-values to the format of the history. Watchers and readers of every member see the same change many
 * times. A cache of the newest changes lets all of them share one converted object.
 */
import { equalBytes, type KeyValue, noLease, textOfBytes } from "../../../core/index.ts";
import type { HistoryKeyValue } from "../../history/history.ts";
import { valueOfBytes } from "../../history/large-values.ts";

/** Size of the cache: more than the changes that clients see at one time. A power of two. */
const recentMax = 512;

export class HistoryKeyValues {
  readonly #sources: (KeyValue | undefined)[] = new Array(recentMax).fill(undefined);
  readonly #converted: (HistoryKeyValue | undefined)[] = new Array(recentMax).fill(undefined);

  of(keyValue: KeyValue): HistoryKeyValue {
    // Keys written by one transaction share its revision and usually differ in the last byte.
    const end = keyValue.key[keyValue.key.length - 1] ?? 0;
    const place = (keyValue.modRevision + end) & (recentMax - 1);
    const source = this.#sources[place];
    const known = this.#converted[place];
    if (source !== undefined && known !== undefined && isSame(source, keyValue)) return known;
    const converted = historyKeyValueOf(keyValue);
    this.#sources[place] = keyValue;
    this.#converted[place] = converted;
    return converted;
  }

  ofAll(keyValues: readonly KeyValue[]): readonly HistoryKeyValue[] {
    return keyValues.map((keyValue) => this.of(keyValue));
  }
}

/** Compares all fields, so that a wrong value from one member is not replaced by a correct one from another. */
const isSame = (a: KeyValue, b: KeyValue): boolean =>
  a === b ||
  (a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version &&
    a.lease === b.lease &&
    equalBytes(a.value, b.value) &&
    equalBytes(a.key, b.key));

function historyKeyValueOf(keyValue: KeyValue): HistoryKeyValue {
  return {
    key: textOfBytes(keyValue.key),
    value: valueOfBytes(keyValue.value),
    createRevision: keyValue.createRevision,
    modRevision: keyValue.modRevision,
    version: keyValue.version,
    lease: keyValue.lease === noLease ? "0" : keyValue.lease.toString(),
  };
}
