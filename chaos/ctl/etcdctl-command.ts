#!/usr/bin/env node
/*
 * The program `faultline-etcdctl`: the same as `faultline etcdctl`.
 */
import { loadBundled } from "../../reports/host/bundles.ts";
import { runProgram } from "../../reports/host/exit-code.ts";
import { runWithDescriptors } from "../member/ports/file-descriptors.ts";

await runProgram(
  (argv) => runWithDescriptors("etcdctl", () => loadBundled("etcdctl", () => import("./etcdctl.ts")), argv),
  { endsWithReader: true },
);
