import { setting, store } from "faultline";
import { devices, nodeCommand } from "../devices.mjs";

const mode = setting("mode", ["correct", "unsynced"]);
const modules = { device: "device.mjs", server: "../node_modules/y-websocket-server/bin/server.cjs" };

export default store({
  ...devices,
  start: (node, nodes) => [...nodeCommand(node, nodes, `MODE=${mode}`), `${import.meta.dirname}/${modules[node.group]}`],
});
