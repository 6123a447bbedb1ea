// kv-lean.mts with the promise raft.
import { store } from "faultline";
import base from "./kv-lean.mts";

export default store({ ...base, promises: [...base.promises, "raft"] });
