/*
 * An independent writer. It sends a put to one machine after the other, and prints the time of each acknowledgement.
 */
import { networkInterfaces } from "node:os";
import { Client, credentials } from "@grpc/grpc-js";

if (networkInterfaces().bridge?.[0].address !== "10.0.0.254") throw new Error("start this writer with lab.sh run");

// Over HTTP/1, each waiting put needs a new connection, which is slow on an emulated machine.
const options = { "grpc.enable_http_proxy": 0, "grpc.max_reconnect_backoff_ms": 1_000 };
const clients = [1, 2, 3].map((n) => new Client(`10.0.0.${n}:2379`, credentials.createInsecure(), options));
/** An encoded PutRequest with the key "writer". */
const put = Buffer.from("\x0a\x06writer");
const same = (bytes) => bytes;

let count = 0;
setInterval(() => {
  clients[count++ % clients.length].makeUnaryRequest("/etcdserverpb.KV/Put", same, same, put, (error) => {
    if (error === null) process.stdout.write(`${Date.now()}\n`);
  });
}, 200);
