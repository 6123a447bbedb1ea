// Its mode has any of these words. "probe": it looks for a file of the real machine. "insist": it fails without that file.
// "bug": it fails at its start. "package": it lacks a package. "forget": it loses the writes of the load.
import { existsSync } from "node:fs";
import { inFiles, mode, serve } from "./serve.mts";

const isMissing = mode.includes("probe") && !existsSync("/bin/sh");
if (isMissing && mode.includes("insist")) throw new Error("no shell");
if (mode.includes("bug")) throw new TypeError("an ordinary bug");
if (mode.includes("package")) await import(`absent-${mode}`);
let calls = 0;
serve((key, value) => (mode.includes("forget") && ++calls > 30 && value !== undefined ? null : inFiles(key, value)));
