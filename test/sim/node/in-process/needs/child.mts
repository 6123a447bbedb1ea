import { execFileSync } from "node:child_process";
import { inFiles, serve } from "./serve.mts";

execFileSync("true");
serve(inFiles);
