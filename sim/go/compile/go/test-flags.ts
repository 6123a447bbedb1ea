/*
 * Sorts the arguments of a package's tests as `go test` does. Source: `go help testflag`, and `go help build`.
 */

type Taker = "binary" | "build";

interface Flag {
  readonly taker: Taker;
  readonly hasValue: boolean;
  readonly needsRealTime: boolean;
}

/** A name that ends with = takes a value. */
const rows = (taker: Taker, needsRealTime: boolean, names: string): [string, Flag][] =>
  names.split(" ").map((name) => [name.replace("=", ""), { taker, needsRealTime, hasValue: name.endsWith("=") }]);

const flags = new Map([
  ...rows("binary", false, "run= skip= list= count= timeout= parallel= shuffle= cpu= v short failfast fullpath"),
  ...rows("binary", false, "bench= benchtime= benchmem outputdir= artifacts"),
  // These have no effect without a flag that needs real time.
  ...rows("binary", false, "fuzzminimizetime= memprofilerate= blockprofilerate= mutexprofilefraction="),
  ...rows("build", false, "tags= ldflags= mod= vet= p= trimpath buildvcs modcacherw"),
  ...rows(
    "build",
    true,
    "race msan asan cover covermode= coverpkg= gcflags= asmflags= exec= overlay= modfile= pgo= toolexec=",
  ),
  ...rows("binary", true, "coverprofile= cpuprofile= memprofile= blockprofile= mutexprofile= trace= fuzz= fuzztime="),
]);

export interface TestArguments {
  /** For the compiler, each as one word. */
  readonly build: readonly string[];
  /** The others, as they were written. */
  readonly rest: readonly string[];
  /** The same for a test binary. */
  readonly forBinary: readonly string[];
  /** The names of the flags that virtual time lacks. */
  readonly refused: readonly string[];
  /** The words that can be neither a flag nor the value of one. */
  readonly loose: readonly string[];
}

/** The words after `-args` belong to the tests themselves. */
export function sortTestArguments(args: readonly string[]): TestArguments {
  const sorted: { readonly [Part in keyof TestArguments]: string[] } = {
    build: [],
    rest: [],
    forBinary: [],
    refused: [],
    loose: [],
  };
  const words = [...args];
  let mayBeValue = false;
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, name = "", inline] = /^--?(\w+)(=.*)?$/s.exec(word) ?? [];
    if (name === "args")
      return { ...sorted, rest: [...sorted.rest, word, ...words], forBinary: [...sorted.forBinary, ...words] };
    const flag = flags.get(name);
    const value = flag?.hasValue && inline === undefined ? words.splice(0, 1) : [];
    if (!word.startsWith("-") && !mayBeValue) sorted.loose.push(word);
    mayBeValue = word.startsWith("-") && flag === undefined && !word.includes("=");
    if (flag?.needsRealTime) sorted.refused.push(`-${name}`);
    if (flag?.taker === "build") sorted.build.push([`-${name}${inline ?? ""}`, ...value].join("="));
    else {
      sorted.rest.push(word, ...value);
      sorted.forBinary.push(flag === undefined ? word : `-test.${name}${inline ?? ""}`, ...value);
    }
  }
  return sorted;
}
