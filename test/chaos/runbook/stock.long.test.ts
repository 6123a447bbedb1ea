/*
 * The runbooks on a stock etcd, and with etcd's etcdctl.
 */

import { describe, test } from "vitest";
import { programNamed } from "../../../chaos/cluster/programs.ts";
import { runbooks } from "../../../scenarios/catalog/runbooks/index.ts";
import { whyNoStockEtcd } from "../cluster/stock-etcd.ts";
import { passes, patience } from "./command.ts";

const onEtcd = runbooks.filter(({ ownMembersWhy }) => ownMembersWhy === undefined);

describe.skipIf(whyNoStockEtcd !== undefined)(`stock programs ${whyNoStockEtcd ?? ""}`, () => {
  test.for(onEtcd)("$name passes on etcd", patience, ({ name }) => passes(name, "--target=etcd"));

  test.for(["rolling-restart", "old-machine-image", "enable-peer-tls"])(
    "%s passes with etcd's etcdctl",
    patience,
    (name) => passes(name, `--etcdctl=${programNamed("etcdctl")}`),
  );
});
