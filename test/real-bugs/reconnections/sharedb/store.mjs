import { setting, store } from "faultline";
import { call, command, connect } from "../http.mjs";

const release = setting("release", ["1.0.0", "1.0.0-beta.29"]);

export default store({
  inProcess: true,
  nodes: { device: 2, server: 1 },
  clientsAt: ["device"],
  ports: ["main"],
  promises: ["causal-convergence"],
  except: { kill: "it keeps no files", failingDisk: "it keeps no files", slowDisk: "it keeps no files" },
  start: (node, nodes) => command(`${import.meta.dirname}/${node.group}.mjs`, node, nodes, release),
  connect,
  append: (url, key, item) => call(url, "append", key, item),
  readAll: (url, key) => call(url, "readAll", key),
});
