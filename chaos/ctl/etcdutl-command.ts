#!/usr/bin/env node
/*
 * The program `faultline-etcdutl`: the same as `faultline etcdutl`.
 */
import { loadBundled } from "../../reports/cli/bundles.ts";
import { runProgram } from "../../reports/exit-code.ts";
import { runWithDescriptors } from "../member/ports/file-descriptors.ts";

await runProgram((argv) =>
  runWithDescriptors("etcdutl", () => loadBundled("etcdutl", () => import("./etcdutl.ts")), argv),
);
