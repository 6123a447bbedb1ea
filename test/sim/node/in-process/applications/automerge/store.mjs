import { setting, store } from "faultline";
import { devices, nodeCommand } from "../devices.mjs";

// bugs.mjs shows the reasons without Faultline.
const unpromised = {
  powerLoss: "the storage adapter never syncs",
  failingDisk: "the storage adapter writes its files in place",
  fillDisk: "the storage adapter writes its files in place",
  exits: "the client's network adapter throws the errors of its socket",
};

export default store({
  ...devices,
  except: setting("faults", ["promised", "all"]) === "all" ? {} : unpromised,
  start: (node, nodes) => [...nodeCommand(node, nodes), `${import.meta.dirname}/${node.group}.mjs`],
});
