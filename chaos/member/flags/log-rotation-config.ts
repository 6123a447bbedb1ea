/*
 * Reads --log-rotation-config-json. Its keys are those of Go's lumberjack, which etcd uses.
 */
import { messageOf } from "../../../core/text.ts";
import type { LogRotation } from "../log/log-rotation.ts";

const mebibyte = 1024 * 1024;

/** @returns an error message for an invalid text */
export function logRotationOf(text: string): LogRotation | string {
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch (error) {
    return `invalid log rotation config: ${messageOf(error)}`;
  }
  if (typeof found !== "object" || found === null || Array.isArray(found)) {
    return "invalid log rotation config: it is not a JSON object";
  }
  const numbers = { maxsize: 100, maxage: 0, maxbackups: 0 };
  const switches = { localtime: false, compress: false };
  for (const [key, value] of Object.entries(found as { [key: string]: unknown })) {
    if (Object.hasOwn(numbers, key)) {
      if (!Number.isSafeInteger(value) || (value as number) < 0) {
        return `invalid log rotation config: ${key} must be an integer that is not negative`;
      }
      numbers[key as keyof typeof numbers] = value as number;
    } else if (Object.hasOwn(switches, key)) {
      if (typeof value !== "boolean") return `invalid log rotation config: ${key} must be true or false`;
      switches[key as keyof typeof switches] = value;
    } else {
      return `invalid log rotation config: unknown key ${key}; valid keys are maxsize, maxage, maxbackups, localtime and compress`;
    }
  }
  return {
    sizeBytesMax: (numbers.maxsize === 0 ? 100 : numbers.maxsize) * mebibyte,
    agedDaysMax: numbers.maxage,
    backupsMax: numbers.maxbackups,
    localTime: switches.localtime,
    compress: switches.compress,
  };
}
