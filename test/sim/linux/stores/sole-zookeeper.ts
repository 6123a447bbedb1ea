/*
 * One ZooKeeper server. A run costs a third of one with three, and with `emptyLog=keep` it has ZOOKEEPER-2332 too.
 */
import zookeeper from "../../../../chaos/drill/targets/store/examples/zookeeper.ts";

export default { ...zookeeper, nodes: 1, isLeader: undefined };
