/*
 * An esbuild plugin that makes core report its coverage points to `point-recorder.ts`. It works on sources and on
 * compiled modules.
 */
import { extname } from "node:path";
import type { Plugin } from "esbuild";

export const recordingPlugin: Plugin = {
  name: "record-coverage",
  setup: ({ onLoad }) =>
    onLoad({ filter: /[\\/]core[\\/]coverage[\\/]reached\.[jt]s$/ }, ({ path }) => ({
      contents: `export { reached } from "../../sim/search/guided/point-recorder${extname(path)}";`,
    })),
};
