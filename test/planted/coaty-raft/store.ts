/*
 * Three nodes on a published Raft package. Run install.sh first.
 */

import { store } from "faultline";
import { fieldsFor } from "../ts-raft-members/client.ts";

export default store({ nodes: 3, ...fieldsFor(`${import.meta.dirname}/server.mts`) });
