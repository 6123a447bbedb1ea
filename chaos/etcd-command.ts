#!/usr/bin/env node
/*
 * The program `faultline-etcd`, which equals the command `faultline etcd`.
 */
import { loadBundled } from "../reports/host/bundles.ts";
import { runProgram } from "../reports/host/exit-code.ts";
import { runWithDescriptors } from "./member/ports/file-descriptors.ts";

await runProgram((argv) =>
  runWithDescriptors("etcd", () => loadBundled("etcd", () => import("./cli/etcd/etcd.ts")), argv),
);
