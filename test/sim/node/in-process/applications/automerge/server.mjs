import { Repo } from "@automerge/automerge-repo";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import { NodeFSStorageAdapter } from "@automerge/automerge-repo-storage-nodefs";
import { WebSocketServer } from "ws";

const { DIRECTORY, HOST, PORT } = process.env;
new Repo({
  network: [new WebSocketServerAdapter(new WebSocketServer({ host: HOST, port: Number(PORT) }))],
  storage: new NodeFSStorageAdapter(DIRECTORY),
  // A server sends a document only to the devices that ask for it.
  sharePolicy: async () => false,
});
