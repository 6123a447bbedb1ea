/*
 * The stock etcd that tests compare with. If it is not installed, its tests are skipped with a reason. In CI they
 * always run, so that a missing etcd is an error there.
 */
import { existsSync } from "node:fs";
import { stockEtcdBinary } from "../../chaos/cluster/programs.ts";
import type { Target } from "../../chaos/drill/target.ts";

export const stockEtcd: Target = { kind: "etcd", binary: process.env["FAULTLINE_ETCD"] ?? stockEtcdBinary };

/** The reason to skip tests; undefined if etcd is installed. */
export const whyNoStockEtcd: string | undefined =
  process.env["CI"] === "true" || existsSync(stockEtcd.kind === "etcd" ? stockEtcd.binary : "")
    ? undefined
    : `no etcd at ${stockEtcdBinary}; install etcd-server to run this`;
