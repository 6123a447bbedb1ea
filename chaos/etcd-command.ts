#!/usr/bin/env node
/*
 * The program `faultline-etcd`, which equals the command `faultline etcd`.
 */
import { loadBundled } from "../reports/cli/bundles.ts";
import { runProgram } from "../reports/exit-code.ts";
import { runWithDescriptors } from "./member/ports/file-descriptors.ts";

await runProgram((argv) => runWithDescriptors("etcd", () => loadBundled("etcd", () => import("./etcd.ts")), argv));
