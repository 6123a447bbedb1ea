/*
 * Which values are secrets, and their mask.
 */

import { expect, onTestFinished, test } from "vitest";
import {
  beginSecrets,
  hideSecrets,
  masked,
  shellWordWithoutSecrets,
  targetWithoutSecrets,
  withSecretValues,
} from "../../../reports/host/secrets.ts";
import { valuesInWords } from "../../../scenarios/secrets/command-values.ts";
import { fitsMasked, maskOf, withMask } from "../../../scenarios/secrets/mask.ts";
import { secretsOf, secretsOfGiven, secretsOfShell } from "../../../scenarios/secrets/secrets.ts";
import { Requests } from "../../../scenarios/targets/folder/requests/requests.ts";
import { quotedStartOf } from "../../../sim/targets/folder/messages.ts";

test.for<[text: string, masked?: string]>([
  ["GET / HTTP/1.1\r\nauthorization: sesame\r\nA: b", "GET / HTTP/1.1\r\nauthorization: ***\r\nA: b"],
  ["> Authorization: Bearer sesame", "> Authorization: ***"],
  ["{'Authorization': 'Token sesame', 'A': 'b'}", "{'Authorization': '***', 'A': 'b'}"],
  ["[(b'cookie', b'a=b; c=d')]", "[(b'cookie', b'***')]"],
  ["map[Authorization:[Basic YTpi] Cookie:[a=b]]", "map[Authorization:[***] Cookie:[***]]"],
  ['{"set-cookie":["id=7; Path=/"]}', '{"set-cookie":["***"]}'],
  [String.raw`b'A: b\r\nCookie: id=7\r\n'`, String.raw`b'A: b\r\nCookie: ***\r\n'`],
  ["HTTP_AUTHORIZATION=Key ab12cd34ef", "HTTP_AUTHORIZATION=***"],
  ["invalid cookie: timeout"],
  ["check authorization: connection refused"],
  ["check authorization: dial 10.0.0.12:5432"],
  ["FAILED test_authorization::test_oauth2_flow"],
])("the headers in %j are hidden, and other words stay", ([text, masked = text]) => {
  expect(maskOf()(text)).toBe(masked);
});

test("a file .env gives its passwords and tokens, but no word that is public anyway", () => {
  const values = {
    ...{ A_PASSWORD: "swordfish", B_PASSWORD: "password", C_PASSWORD: "postgres", APIKEY: "a-b-c-d" },
    ...{ HOOK: "https://host/T01ab23cd45ef", URL: "redis://:open-up@cache", DB: "shop_test", TOKEN: "" },
  };
  const secrets = secretsOf({ variables: [], ofFiles: Object.entries(values), publicTexts: ["postgres:17"] });
  expect([...new Set(secrets.map(([, value]) => value))].sort()).toEqual([
    "T01ab23cd45ef",
    "a-b-c-d",
    "open-up",
    "swordfish",
  ]);
});

test("in a file .env, the word may stand anywhere in the name", () => {
  const hidden = { DB_PASSWORD_TEST: "Tr0ub4dor-x", API_KEY_STAGING: "ab12-cd34", TOKEN_ADMIN: "open-up" };
  const shown = { TOKEN_URL: "http://web/t", TLS_KEY_FILE: "./a.pem", TOKEN_STORE: "database", TOKENIZER_ID: "bert-2" };
  const ofFiles = Object.entries({ ...hidden, ...shown });
  expect(secretsOf({ variables: [], ofFiles, publicTexts: [] })).toEqual(Object.entries(hidden));
});

test("the label of a request has no part of a long secret", () => {
  const secret = "9f".repeat(60);
  const requests = new Requests(maskOf([secret]));
  requests.follow("web", () => 0).sent(`GET /verify/${secret} HTTP/1.1\r\n\r\n`);
  expect(requests.log.map(({ label }) => label)).toEqual(["GET /verify/***"]);
});

test("a secret is hidden in JSON, in a URL and line by line", () => {
  const mask = maskOf(['a "b"/c!', "first line\nsecond line"]);
  const texts = ['a \\"b\\"/c!', "a%20%22b%22%2Fc!", "a+%22b%22%2Fc%21", "second line"];
  expect(texts.map(mask)).toEqual(texts.map(() => "***"));
});

test("a step shows no part of a secret that its bounds would cut", () => {
  const secret = "9f".repeat(20);
  for (let length = 0; length < 420; length += 7)
    expect(quotedStartOf(Buffer.from(`${"x".repeat(length)} ${secret}`), maskOf([secret]))).not.toContain("9");
});

test("each field of a result is masked, apart from its plan and the names of machines", () => {
  const resultWith = (word: string) => ({
    plan: { target: "./my_db" },
    unheardOf: [{ member: "my_db", text: `got ${word}`, counts: { [`error ${word}`]: 1 } }],
  });
  expect(withMask(resultWith("my_db"), maskOf(["my_db"]), ["my_db"])).toEqual(resultWith("***"));
});

test.for<[words: string[], secrets: string[]]>([
  [
    ["--target", "./kv.ts:mode=no-sync,apiKey=a-b-c-d,url=redis://:open-up@db"],
    ["a-b-c-d", "open-up"],
  ],
  [
    ["--", "etcdctl", "--user", "root:swordfish", "--password=two words"],
    ["swordfish", "two words"],
  ],
  [["--user", "root:pw"], ["root:pw"]],
  [
    ["--then", "A_TOKEN=open-up app --api-key 'a-b-c-d' -H 'X: Bearer ab12cd'"],
    ["open-up", "a-b-c-d", "ab12cd"],
  ],
  [["--member-flag=--initial-cluster-token=my-cluster", "--auth-token", "jwt,ttl=1m"], []],
  [["./t:FENCING_TOKEN=disabled,DB_PASSWORD=postgres", "--no-password", "my-host", "--lock-key", "my-lock"], []],
  [["--user", "1000:1000"], []],
])("the command line %j has the secrets %j", ([words, secrets]) => {
  expect(secretsOfGiven(valuesInWords(words)).map(([, value]) => value)).toEqual(secrets);
});

test("a key in the shell's variables is a secret only if its name or its value shows that", () => {
  const hidden = { API_KEY: "a-b-c-d", STRIPE_KEY: "sk_0a1b2c3d4e5f", DB_PASSWORD: "swordfish" };
  expect(secretsOfShell(Object.entries({ ...hidden, CACHE_KEY: "my-project" }))).toEqual(Object.entries(hidden));
});

test("a secret is hidden if a report has cut it, and in a failure signature", () => {
  const mask = maskOf(["correct-horse-7b"]);
  const texts = ["got correct-hor…", "got correct-horse-N", "got correct-house…"];
  expect(texts.map(mask)).toEqual(["got ***…", "got ***", "got correct-house…"]);
});

test("a signature that was recorded without the mask fits only at the place of the secret", () => {
  const recorded = ["login N failed", "login *** failed", "login N timed out", "logout N failed"];
  expect(recorded.map((it) => fitsMasked(it, "login *** failed"))).toEqual([true, true, false, false]);
});

test("a target gets a variable for each secret, from which its settings return", () => {
  onTestFinished(() => void beginSecrets());
  beginSecrets({ hidden: [], variables: { FAULTLINE_SECRET_TOKEN: "another" } });
  hideSecrets([["API_KEY", "a-b-c-d"]]);
  const given = "token=open-up,password=pw,header=x a-b-c-d,FENCING_TOKEN=yes";
  const named = targetWithoutSecrets(`./kv.ts:${given}`).replace("./kv.ts:", "");
  expect(named.replace(/\$\{FAULTLINE_SECRET_(\w+)\}/g, "<$1>")).toBe(
    "token=<TOKEN_2>,password=<PASSWORD>,header=x <API_KEY>,FENCING_TOKEN=yes",
  );
  expect(targetWithoutSecrets(`./kv.ts:${named}`)).toBe(`./kv.ts:${named}`);
  expect(withSecretValues([["all", named]])).toEqual([["all", given]]);
  expect(shellWordWithoutSecrets("a b:open-up")).toMatch(/^'a b:'"\$\{FAULTLINE_SECRET_TOKEN_2\?\}"$/);
  expect(masked("pw open-up")).toBe("pw ***");
});

test("the end of a secret is hidden after a cut, and another text with the same end is not", () => {
  const texts = ['"abc…battery-staple-7 x"', '"abc…lottery-staple-7"'];
  expect(texts.map(maskOf(["correct-battery-staple-7"]))).toEqual(['"abc…*** x"', '"abc…lottery-staple-7"']);
});

test("a generated piece of a secret is hidden without a cut, and a word of one is not", () => {
  const mask = maskOf(["postgres-Zq8xW4vN7pLm3TkR5s"]);
  expect(["got q8xW4vN7pL!", "postgres is down", "…stgres-Z…"].map(mask)).toEqual([
    "got ***!",
    "postgres is down",
    "…***…",
  ]);
});

test("a name that shares a word with a password stays, even if the word has digits", () => {
  const texts = ["s3upload(1)", "out/k8scluster/report.html", "k8sclusterproduction"];
  expect(texts.map(maskOf(["s3upload-Xy!9", "k8sclusterproduction2!"]))).toEqual(texts);
});
