// The server of ShareDB's manual, with one document in memory.
import WebSocketJSONStream from "@teamwork/websocket-json-stream";
import { WebSocketServer } from "ws";

const { HOST, PORT, RELEASE } = process.env;
const { default: ShareDB } = await import(`sharedb-${RELEASE}`);
const backend = new ShareDB({ disableDocAction: true, disableSpaceDelimitedActions: true });

backend
  .connect()
  .get("lists", "all")
  .create([], (error) => {
    if (error) throw error;
    new WebSocketServer({ host: HOST, port: Number(PORT) }).on("connection", (socket) => {
      socket.on("error", console.log);
      backend.listen(new WebSocketJSONStream(socket).on("error", console.log));
    });
  });
