/*
 * Small projects that print how they were loaded. Each starts at the file whose name begins with "main".
 */

/** The text of each file by its path. A text that begins with "-> " makes a symbolic link. */
export type Files = Readonly<Record<string, string>>;

/** Real Node runs these too, and must print the same. */
export const plainProjects: Readonly<Record<string, Files>> = {
  "a folder of plugins shares its modules with the main file": {
    "main.cjs": `const fs = require("fs"), path = require("path"), state = require("./state");
      for (const name of fs.readdirSync(path.join(__dirname, "plugins"))) require(path.join(__dirname, "plugins", name));
      const name = "./sta" + "te.js";
      console.log(state.names, require(name) === state, module.require(name) === state, require.main === module);
      delete require.cache[require.resolve(name)];
      console.log(require(name).names, module.children.length, this === exports);`,
    "state.js": "exports.names = [];",
    "plugins/a.js": 'require("../state").names.push("a", module.parent === require.main);',
    "plugins/b.cjs": 'require("../state.js").names.push(require("../data").b);',
    "data.json": '{ "b": "from JSON" }',
  },
  "an import of JSON needs its attribute, and no other module takes one": {
    "main.mjs": `import data from "./data.json" with { type: "json" }; console.log(data);
      for (const [name, type] of [["data.json"], ["data.json", "json"], ["data.json", "css"], ["bare.mjs"], ["empty.mjs", "json"]])
        console.log(await import("./" + name, type && { with: { type } }).then(() => "works", (error) => error.code));`,
    "bare.mjs": 'import data from "./data.json";',
    "empty.mjs": "",
    "data.json": "[1]",
  },
  "the text of a function has no helper of the compiler, and hidden names stay": {
    "main.mjs": `import hidden, { outer } from "./hidden.mjs";
      function plain() { function inner() {} using nothing = null; return inner.name; }
      console.log(/__/.test(plain), [plain, outer].map((it) => new Function("return " + it)()()), hidden.name);`,
    "hidden.mjs": "export function outer() { const outer = () => {}; return outer.name; } export default () => {};",
  },
  "a variable may have the name of a keyword of TypeScript": {
    "main.cjs": `const state = require("./state.cjs");
      for (const interface of ["eth0"]) state.names.push(interface);
      import("./state.cjs").then((it) => console.log(it.default.names));`,
    "state.cjs": "exports.names = [];",
  },
  "a computed import has the instance of a static one": {
    "main.mjs": `import * as state from "./state.mjs"; import { createRequire } from "node:module";
      for (const name of ["late.mjs", "old.cjs"]) console.log((await import(new URL(name, import.meta.url))).default);
      const again = await new Function("name", "return import(name)")(import.meta.resolve("./state.mjs"));
      console.log(state.count, again === state, createRequire(import.meta.url)("./state.mjs").count);
      console.log((await import("./state.mjs?" + 2)).count);`,
    "state.mjs": "export let count = 0; export const raise = () => ++count;",
    "late.mjs": 'import { raise } from "./state.mjs"; await null; export default raise();',
    "old.cjs": 'module.exports = require("./state.mjs").raise();',
  },
  "ES modules run in Node's order, also in cycles": {
    "main.mjs": `console.log("main", Object.keys(all), all.B.name, waited, this);
      import * as all from "./index.mjs"; import { waited } from "./waits.mjs"; import "./sibling.mjs";`,
    "index.mjs": 'export * from "./a.mjs"; export * from "./b.mjs"; export function early() { return "hoisted"; }',
    "a.mjs": 'import { early } from "./index.mjs"; console.log(early()); export class A {} export default 1;',
    "b.mjs": 'import { A } from "./index.mjs"; export class B extends A {}',
    "waits.mjs":
      'export const waited = await (new Promise((done) => setTimeout(done, 1, "waited"))); console.log("waits");',
    "sibling.mjs": 'import { self } from "./self.mjs"; console.log("sibling", self(), "import(1)", { self });',
    "self.mjs": "export function self() { return typeof this; }",
  },
  "a cycle may await, and others wait for all of it": {
    "main.mjs": 'import "./a.mjs"; import "./c.mjs";',
    "a.mjs":
      'import "./b.mjs"; function early() { return "hoisted"; } export { early as "a, b" }; await 0; console.log("a");',
    "b.mjs": 'import { "a, b" as early } from "./a.mjs"; console.log("b", early());',
    "c.mjs": 'import "./b.mjs"; console.log("c");',
  },
  "an ES module gets only the names and the variables that Node gives it": {
    "main.mjs": `import { count, raise, passed } from "./old.cjs"; import fs, { statSync } from "node:fs";
      raise(); fs.statSync = undefined;
      console.log(count, passed, typeof statSync, typeof require, typeof __dirname, typeof module);
      for (const name of ["a", "b", "c", "a"]) await import(\`./\${name}.mjs\`).catch((error) => console.log(error.name));`,
    "old.cjs": `exports.count = 0; exports.raise = () => exports.count++; exports["hid" + "den"] = 1;
      const __exportStar = (from) => Object.assign(exports, from); __exportStar(require("./other.cjs"));`,
    "other.cjs": "exports.passed = 2;",
    "star.mjs": 'export * from "node:fs"; console.log("never runs");',
    "a.mjs": 'import { hidden } from "./old.cjs";',
    "b.mjs": 'import { fsyncSink } from "node:fs";',
    "c.mjs": 'import { fsyncSink } from "./star.mjs";',
  },
  "a package keeps its sloppy mode, its conditions and its errors": {
    "main.mjs": `import old from "old"; import dual from "dual"; import marked from "marked";
      console.log(old.value, dual, old.load("dual"), marked);
      for (const name of ["dual/hidden.js", "./throws.mjs", "./throws.mjs", "./lacks.mjs"])
        await import(name).catch((error) => console.log(error.code ?? error.message));`,
    "throws.mjs": 'console.log("runs once"); throw new Error("thrown");',
    "lacks.mjs": 'import { other } from "dual";',
    "node_modules/old/index.js":
      "implied = 010; with ({ two: 2 }) exports.value = implied + two; exports.load = (it) => require(it); return;",
    "node_modules/marked/index.js": "exports.__esModule = true; exports.default = 1;",
    "node_modules/dual/package.json":
      '{ "exports": { "import": "./a.mjs", "require": "./b.cjs" }, "imports": { "#own": "./c.cjs" } }',
    "node_modules/dual/a.mjs": 'export default "imported";',
    "node_modules/dual/b.cjs": 'module.exports = require("#own");',
    "node_modules/dual/c.cjs": 'module.exports = "required";',
  },
  "a fixed property of a shared object is gone after a restart, also if it loads late": {
    "main.cjs": `const key = Symbol.for("registry"), show = () => console.log(Reflect[key], [].fixed, [].values().own);
      show(); Object.defineProperty(Reflect, key, { value: 1, configurable: false });
      setTimeout(() => { require("./la" + "te.cjs"); setTimeout(show); });`,
    "late.cjs": `Object.defineProperties(Array.prototype, { fixed: { value: 2 } });
      Reflect.defineProperty(Object.getPrototypeOf(Object.getPrototypeOf([].values())), "own", { value: 3 });`,
  },
};

const decorated = `import { Store } from "@app/store"; import { Kind } from "./kind";
  const seen: unknown[] = []; (Reflect as any).metadata = (key: string, types: any) => () => void seen.push(...types.map((it: any) => it.name));
  const Mark = (): any => (_: unknown, __: unknown, at?: number) => void seen.push(at ?? "class");
  @Mark() class Api { constructor(@Mark() private store: Store, kind: Kind) {} }
  console.log(seen.join(), require.main === module);`;

const withDecorators = (options: string): Files => ({
  "package.json": "{}",
  "base.json": `{ "compilerOptions": { "experimentalDecorators": true, ${options} "module": "node16", "target": "es2022" } }`,
  "tsconfig.json":
    '{ "extends": "./base.json", /* aliases */ "compilerOptions": { "paths": { "@app/*": ["./src/*"] } } }',
  "src/main.ts": decorated,
  "src/store.ts": "export class Store {}",
  "src/kind.ts": "export enum Kind { one = 'one' }",
});

/** Its metadata needs a compiler that it does not have. */
export const withoutCompiler = withDecorators('"emitDecoratorMetadata": true,');

const workspace: Files = {
  "pnpm-workspace.yaml": "packages: [apps/*, libs/*]",
  "settings.json": '{ "name": "root" }',
  "tsconfig.json": '{ "compilerOptions": { "paths": { "@w/built": ["./libs/built/src/index.ts"] } } }',
  "apps/server/package.json": '{ "type": "module" }',
  "apps/server/node_modules/@w/source": "-> ../../../../libs/source",
  "apps/server/node_modules/@w/built": "-> ../../../../libs/built",
  "libs/source/package.json": '{ "type": "module", "exports": "./index.ts" }',
  "libs/source/index.ts": 'export { Level, type Name } from "./level.js";',
  "libs/source/level.ts": "export enum Level { low = 3 } export type Name = string;",
  "libs/built/package.json": '{ "main": "dist" }',
  "libs/built/src/index.ts": 'export const form: string = "source";',
  "libs/built/dist/index.js": 'exports.form = "built";',
};

const commonJs: Files = { "package.json": "{}", "tsconfig.json": '{ "compilerOptions": { "module": "commonjs" } }' };

/** With the lines of one start. They need a compiler, also in a real process. */
export const compiledProjects: Readonly<Record<string, readonly [Files, ...string[]]>> = {
  "without a tsconfig.json, an unused import runs its module, and the text of a function runs on its own": [
    {
      "main.ts": `import { unused } from "./runs.ts"; import type { Shape } from "./never.ts";
        function outer() { function outer() {} return outer.name; } console.log(new Function("return " + outer)()());`,
      "runs.ts": 'console.log("runs"); export const unused = 1;',
      "never.ts": 'console.log("never"); export type Shape = 1;',
    },
    "runs",
    "outer",
  ],
  "the started file gets its tsconfig.json": [withDecorators(""), "0,class true"],
  "the project's tsc writes the metadata": [
    { ...withoutCompiler, "node_modules/typescript": `-> ${import.meta.dirname}/../../../../node_modules/typescript` },
    "Store,String,0,class true",
  ],
  "in CommonJS, an import runs in its place": [
    {
      ...commonJs,
      "main.ts": `process.env.MODE = "set"; import { mode } from "./all"; import * as call from "old"; import { hidden } from "old";
        console.log(mode, call(), hidden, require.main === module);`,
      "all.ts": 'export * from "./mode";',
      "mode.ts": "export const mode = process.env.MODE;",
      "node_modules/old/index.js": 'module.exports = Object.assign(() => "called", { hidden: 1 });',
    },
    "set called 1 true",
  ],
  "a project stays in ES modules if one of them awaits": [
    { ...commonJs, "main.ts": 'import { a } from "./a"; console.log(a);', "a.ts": "export const a = await 1;" },
    "1",
  ],
  ...Object.fromEntries(
    ["await 1", "import.meta.url"].map((use): [string, [Files, string]] => [
      `a package has one instance although only one file has ${use}`,
      [
        {
          ...commonJs,
          "main.ts": `import { form } from "dual"; import { seen } from "./a"; void (${use}); console.log(form, seen);`,
          "a.ts": 'import { form } from "dual"; export const seen = form;',
          "node_modules/dual/package.json": '{ "exports": { "import": "./a.mjs", "require": "./a.cjs" } }',
          "node_modules/dual/a.mjs": 'export const form = "module";',
          "node_modules/dual/a.cjs": 'exports.form = "common";',
        },
        "module module",
      ],
    ]),
  ),
  "a project stays in ES modules if a package awaits": [
    {
      ...commonJs,
      "main.ts": 'import { a } from "late"; console.log(a);',
      "node_modules/late/package.json": '{ "type": "module", "main": "a.js" }',
      "node_modules/late/a.js": "export const a = await 1;",
    },
    "1",
  ],
  "a project stays in ES modules if a package without a type awaits": [
    {
      ...commonJs,
      "main.ts": 'import { a } from "late"; console.log(a);',
      "node_modules/late/package.json": '{ "main": "a.js" }',
      "node_modules/late/a.js": "export const a = await 1;",
    },
    "1",
  ],
  ...Object.fromEntries(
    Object.entries({
      "imports a package that awaits": 'import("late/b.js").then(({ b }) => console.log(port, b));',
      "uses a package that imports a file that awaits":
        'import { load } from "late"; load().then(({ b }) => console.log(port, b));',
    }).map(([name, use]) => [
      `a project stays CommonJS if it lazily ${name}`,
      [
        {
          ...commonJs,
          "main.ts": `process.env.PORT_X = "80"; import { port } from "./settings"; ${use}`,
          "settings.ts": "export const port = process.env.PORT_X;",
          "node_modules/late/package.json": '{ "type": "module", "main": "a.js" }',
          "node_modules/late/a.js": 'export const load = () => import("./b.js");',
          "node_modules/late/b.js": "export const b = await 1;",
        },
        "80 1",
      ],
    ]),
  ),
  "a project stays in ES modules if a package is only for import": [
    {
      ...commonJs,
      "main.ts": 'import { a } from "new"; console.log(a);',
      "node_modules/new/package.json": '{ "exports": { "import": "./a.mjs" } }',
      "node_modules/new/a.mjs": "export const a = 1;",
    },
    "1",
  ],
  "files that are joined with TypeScript have the variables of CommonJS": [
    { "main.mts": 'import "./a.mjs"; console.log(typeof require);', "a.mjs": "console.log(typeof __dirname);" },
    "string",
    "function",
  ],
  "a reference leads to the tsconfig.json, and its TypeScript has the defaults": [
    {
      "tsconfig.json": '{ "files": [], "references": [{ "path": "./app.json" }] }',
      "app.json": '{ "include": ["src"] }',
      "node_modules/typescript/package.json": '{ "version": "5.9.0" }',
      "src/main.ts": "class A { y = 2; } class B extends A { y!: number; } console.log(new B().y);",
    },
    "2",
  ],
  "a workspace reaches to its root": [
    {
      ...workspace,
      "apps/server/main.ts": `import { Level } from "@w/source"; import { form } from "@w/built"; import fs from "fs";
        console.log(Level.low, form, fs.readFileSync(import.meta.dirname + "/../../settings.json", "utf8"));`,
    },
    '3 source { "name": "root" }',
  ],
  "a built file gets the built sibling": [
    { ...workspace, "apps/server/main.js": 'import { form } from "@w/built"; console.log(form);' },
    "built",
  ],
};

/** A migration in TypeScript, which only a computed name reaches. */
export const withMigration: Files = {
  "package.json": "{}",
  "main.ts": `import { tables } from "./tables.ts"; const name = [import.meta.dirname, "first.ts"].join("/");
    (await import(name)).up(); console.log(tables);`,
  "tables.ts": "export const tables: string[] = [];",
  "first.ts": `import { tables } from "./tables.ts";
    export function up(): void { tables.push(new Error().stack!.split("\\n")[1]!.trim()); }`,
};
