/*
 * The text of `faultline sim --help`: the options that most users need, in groups. `--help-all` prints the
 * descriptions in sim-command.ts, which have every option and default.
 */
import { defaultOut } from "../../reports/campaign/flags.ts";
import { sufficientRuns } from "../../scenarios/verdict/account.ts";

export const simExamples = `
Examples:
  faultline sim leader-killed --seed 17
  faultline sim --target ./test --no-keep-going
  faultline sim --target ./kv.ts --search-runs 100
  faultline sim --target ./kv.ts --from ./my-scenario.ts --seeds 200
  faultline sim --target etcd@3.7.5 --search-s 600
`;

export const shortSimHelp = `Usage: faultline sim [options] [scenario...]

Tests a target under faults in the deterministic simulator, where a seed repeats
exactly. Exits with 1 when a check is violated.

Targets (default: the core of Faultline's own store):
  --target ./FOLDER      your test commands; a Procfile or a compose file in the
                         folder starts your services
  --target FILE.ts       your server; faultline init kv.ts writes such a file
  --target NAME          etcd, etcd@RELEASE, nats@RELEASE, postgres, redis,
                         redis-sentinel, consul, zookeeper or faultline-native

For all targets:
  --search-s <n>         search for failures for n seconds
  --search-runs <n>      search in n runs, which are the same on every machine
                         (default for a store file: ${sufficientRuns})
  --no-keep-going        end a search at its first failure that is not accepted
  --seed <n>             the seed from which a run is generated (default: 1)
  --seeds <count|range>  use several seeds, such as 100 or 100..199
  --jobs <n>             runs at the same time (default: one for each core)
  --verify               test determinism by making each run twice

For a folder:
  --exhaustive           try each fault at each point, instead of a sample

For a server or Faultline's store:
  scenario...            run these scenarios; see faultline list scenarios
  --from <file>          run the scenario that this .ts or .js file exports

In CI:
  --shard <i/n>          run shard i of n; faultline merge combines the results
  --known <dir>          keep the plans of failures here, and run them first
  --accepted <dir>       let the failures in this directory pass

Output:
  --out <dir>            directory for reports (default: ${defaultOut})
  --no-shrink            explain a failure without looking for a smaller run
  --verbose              also print each check, call and fault
  --json                 print JSON to standard output
  -h, --help             show this help; --help-all has all options and defaults
`;
