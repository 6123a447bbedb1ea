#!/usr/bin/env node
import { start } from "./start.mjs";

await start("chaos/ctl/etcdutl-command.js");
