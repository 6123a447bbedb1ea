import { setting, store } from "faultline";
import { call, command, connect } from "../http.mjs";

const release = setting("release", ["6.21.0", "6.19.2"]);

export default store({
  inProcess: true,
  nodes: { front: 1, server: 1 },
  clientsAt: ["front"],
  ports: ["main"],
  promises: ["linearizable-writes", "linearizable-reads", "durable"],
  except: { failingDisk: "the server does not handle the errors of its disk" },
  start: (node, nodes) => command(`${import.meta.dirname}/${node.group}.mjs`, node, nodes, release),
  connect,
  read: (url, key) => call(url, "get", key),
  write: (url, key, value) => call(url, "set", key, value),
});
