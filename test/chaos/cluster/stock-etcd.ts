/*
 * The stock etcd that tests compare with. If it is not installed, its tests are skipped with a reason. In CI they
 * always run, so that a missing etcd is an error there.
 */
import { existsSync } from "node:fs";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { etcdAt } from "../../../chaos/cluster/stock-etcd.ts";

export const stockEtcd = etcdAt(process.env["FAULTLINE_ETCD"] ?? programNamed("etcd") ?? "etcd");

/** The reason to skip tests; undefined if etcd is installed. */
export const whyNoStockEtcd: string | undefined =
  process.env["CI"] === "true" || existsSync(stockEtcd.binary)
    ? undefined
    : "PATH has no etcd; install etcd-server to run this";
