// The simulator's client has no TLS, so each call passes a plain port on its way to the TLS server.
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import tls from "node:tls";
import { calling, directory, host, inFiles, otherPort, port } from "./serve.mts";

const [ca, cert, key] = ["ca", "node", "node-key"].map((name) => readFileSync(`${directory}/${name}.pem`));
tls.createServer({ cert, key, allowHalfOpen: true }, calling(inFiles)).listen(+otherPort, host);
const secureContext = tls.createSecureContext({ ca });
createServer({ allowHalfOpen: true }, (plain) => {
  const secure = tls.connect({ host, port: +otherPort, secureContext, servername: "node" });
  plain.on("error", () => secure.destroy());
  plain.pipe(secure.on("error", () => plain.destroy())).pipe(plain);
}).listen(+port, host);
