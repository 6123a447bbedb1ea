import pino from "pino";
import { directory, inFiles, serve } from "./serve.mts";

const log = pino({ transport: { target: "pino/file", options: { destination: `${directory}/calls.log` } } });
serve((key, value) => {
  log.info({ key, value });
  return inFiles(key, value);
});
