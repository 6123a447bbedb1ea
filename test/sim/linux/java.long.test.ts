/*
 * The archive of classes with which a JVM starts.
 */

import { expect, test } from "vitest";
import { machineWithData, runAlone } from "../../../sim/linux/alone.ts";
import type { NativeCommand } from "../../../sim/linux/command.ts";
import { NativeGuest } from "../../../sim/linux/guest.ts";
import { findProgram } from "../../../sim/linux/search-path.ts";
import { archiveClasses, withArchive } from "../../../sim/targets/store/class-archives.ts";
import { whyNotNative } from "./native.ts";

const main = "sun.security.tools.keytool.Main";
const keytool: NativeCommand = { words: ["java", "-Xmx64m", "-Xlog:class+load", main, "-help"] };

test("a JVM takes its classes from an archive, which is the same each time", { timeout: 120_000 }, ({ skip }) => {
  const lacksJava = findProgram("java") === undefined;
  const reason = whyNotNative() ?? (lacksJava ? "Java is not installed (Debian package default-jre)" : undefined);
  skip(reason !== undefined, reason);
  const hash = archiveClasses(machineWithData(), [keytool]) ?? expect.unreachable("the JVM writes an archive");
  expect(archiveClasses(machineWithData(), [keytool])).toBe(hash);
  const commands = [withArchive(keytool, hash)];
  const { lines } = runAlone(machineWithData(), (start) => new NativeGuest({ ...start, commands }), 10_000);
  expect(lines).toContainEqual(expect.stringContaining(`${main} source: shared objects file (top)`));
  const own = { ...keytool, variables: new Map([["JAVA_TOOL_OPTIONS", ""]]) };
  expect(archiveClasses(machineWithData(), [own])).toBeUndefined();
});
