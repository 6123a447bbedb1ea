// It needs nothing, unless its mode is "bug" or "package", which a real process does not repair.
import { inFiles, mode, serve } from "./serve.mts";

if (mode === "bug") throw new TypeError("an ordinary bug");
if (mode === "package") await import("absent-package");
serve(inFiles);
