/*
 * The store file of the ZooKeeper in set-up.sh, whose ticks are ten times as long as those of the built-in store.
 */
import { store } from "faultline";
import zookeeper from "../../../../../chaos/drill/targets/store/examples/zookeeper.ts";

/** `failoverMs` is `syncLimit` times `tickTime`. An untouched node may then be silent for 30 s, and not serve for 150 s. */
export default store({ ...zookeeper, failoverMs: 15_000 });
