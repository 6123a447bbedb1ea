#!/usr/bin/env node
/*
 * The program `faultline-etcdutl`: the same as `faultline etcdutl`.
 */
import { loadBundled } from "../../reports/host/bundles.ts";
import { runProgram } from "../../reports/host/exit-code.ts";
import { runWithDescriptors } from "../member/ports/file-descriptors.ts";

await runProgram((argv) =>
  runWithDescriptors("etcdutl", () => loadBundled("etcdutl", () => import("./etcdutl.ts")), argv),
);
