/*
 * Incoming TLS connections: which certificates, protocols and cipher suites are accepted. Outgoing connections to other
 * members.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect as connectPlain } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectionOptions, connect } from "node:tls";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { readFlags } from "../../../chaos/member/flags/flags.ts";
import type { TlsOptions, TlsSide } from "../../../chaos/member/flags/tls-flags.ts";
import { type Log, silentLog } from "../../../chaos/member/log/log.ts";
import { PeerDialler } from "../../../chaos/member/peers/dial.ts";
import { http2Preface, Port, type Protocol } from "../../../chaos/member/ports/port.ts";
import { tlsErrorText } from "../../../chaos/member/ports/tls-errors.ts";
import { TlsMaterial } from "../../../chaos/member/ports/tls-material.ts";
import { Authority, type Pair } from "../../kit/certificates.ts";
import { waitMsMax } from "../../kit/wait-until.ts";

let directory: string;
let authority: Authority;
let server: Pair;
let ports: Port[] = [];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "faultline-entrance-"));
  authority = await Authority.create(directory);
  server = await authority.issue("server", { commonName: "member", hosts: ["127.0.0.1"] });
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));
afterEach(() => {
  for (const port of ports) port.destroy();
  ports = [];
});

/** Returns the options of one side for the given flags. */
function optionsOf(side: TlsSide, ...flags: string[]): TlsOptions {
  const prefix = side === "peer" ? "--peer-" : "--";
  const result = readFlags(
    [`${prefix}cert-file=${server.certFile}`, `${prefix}key-file=${server.keyFile}`, ...flags],
    {},
    [],
  );
  if (result.kind !== "start") throw new Error(JSON.stringify(result));
  return side === "peer" ? result.flags.peerTls : result.flags.clientTls;
}

/** Opens a port that answers 200 to accepted clients. */
async function entrance(
  tls: TlsOptions,
  protocols: readonly Protocol[] = [],
): Promise<{ port: number; rejected: string[]; warnings: string[] }> {
  const rejected: string[] = [];
  const warnings: string[] = [];
  const log: Log = {
    ...silentLog,
    warn: (message, fields) => {
      warnings.push(message);
      if (fields?.["error"] !== undefined) rejected.push(String(fields["error"]));
    },
  };
  const { certFile, keyFile, trustedCaFile: caFile, crlFile } = tls;
  const material = new TlsMaterial({ certFile, keyFile, caFile, crlFile }, tls, log);
  const port = new Port({
    protocols,
    http: createServer((_request, response) => {
      response.setHeader("x-etcd-cluster-id", "1");
      response.end("in");
    }),
    secure: { tls, material, log },
  });
  ports.push(port);
  return {
    port: await port.listen({ url: "https://127.0.0.1:0", host: "127.0.0.1", port: 0, secure: true }),
    rejected,
    warnings,
  };
}

interface Visit {
  readonly letIn: boolean;
  readonly protocol: string | null;
  readonly cipher: string;
}

/** Connects, sends a request, and checks whether a response arrives. */
function visit(port: number, pair: Pair | undefined, more: ConnectionOptions = {}): Promise<Visit> {
  return new Promise((resolve) => {
    const socket = connect({
      ...{ host: "127.0.0.1", port, ca: readFileSync(authority.caFile), ALPNProtocols: ["http/1.1"] },
      ...(pair === undefined ? {} : { cert: readFileSync(pair.certFile), key: readFileSync(pair.keyFile) }),
      ...more,
    });
    let found: Visit = { letIn: false, protocol: null, cipher: "" };
    socket.on("secureConnect", () => {
      found = { ...found, protocol: socket.getProtocol(), cipher: socket.getCipher().name };
      socket.write("GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
    });
    socket.on("data", () => {
      found = { ...found, letIn: true };
    });
    // A rejected client gets an alert or nothing.
    socket.on("error", () => {});
    socket.on("close", () => resolve(found));
  });
}

describe("accepted clients", () => {
  const auth = (): string[] => ["--client-cert-auth", `--trusted-ca-file=${authority.caFile}`];

  test("all, if no certificate is required", async () => {
    const { port } = await entrance(optionsOf("client"));
    expect((await visit(port, undefined)).letIn).toBe(true);
  });

  test("a trusted authority alone makes certificates required", async () => {
    const { port, rejected, warnings } = await entrance(optionsOf("client", `--trusted-ca-file=${authority.caFile}`));
    expect((await visit(port, undefined)).letIn).toBe(false);
    expect(rejected).toEqual(["tls: client didn't provide a certificate"]);
    expect(warnings).toEqual(["rejected connection on client endpoint"]);
    expect((await visit(port, await authority.issue("anyone"))).letIn).toBe(true);
  });

  test("a certificate that names one of the allowed hosts", async () => {
    const { port, rejected } = await entrance(
      optionsOf("client", ...auth(), "--client-cert-allowed-hostname=good.example,10.1.2.3"),
    );
    const named = await authority.issue("named", { hosts: ["good.example"] });
    const addressed = await authority.issue("addressed", { hosts: ["10.1.2.3"] });
    // A common name does not count as a host name.
    const common = await authority.issue("common", { commonName: "good.example" });
    expect((await visit(port, named)).letIn).toBe(true);
    expect((await visit(port, addressed)).letIn).toBe(true);
    expect((await visit(port, common)).letIn).toBe(false);
    expect(rejected).toEqual([
      "certificate authentication failed: the certificate is valid for none of [good.example 10.1.2.3]",
    ]);
  });

  const peerAuth = (): string[] => ["--peer-client-cert-auth", `--peer-trusted-ca-file=${authority.caFile}`];

  test("a peer with one of the allowed common names", async () => {
    const { port, rejected } = await entrance(optionsOf("peer", ...peerAuth(), "--peer-cert-allowed-cn=member,other"));
    expect((await visit(port, server)).letIn).toBe(true);
    expect((await visit(port, await authority.issue("wrong", { commonName: "stranger" }))).letIn).toBe(false);
    expect(rejected).toEqual([
      'certificate authentication failed: common name "stranger" is not one of [member other]',
    ]);
  });

  test("a peer whose certificate contains its address, unless this check is disabled", async () => {
    const elsewhere = await authority.issue("elsewhere", { hosts: ["10.9.9.9"] });
    const localhost = await authority.issue("localhost", { hosts: ["localhost"] });
    const nowhere = await authority.issue("nowhere", { hosts: ["nowhere.invalid"] });
    const strict = await entrance(optionsOf("peer", ...peerAuth()));
    expect((await visit(strict.port, elsewhere)).letIn).toBe(false);
    expect((await visit(strict.port, localhost)).letIn).toBe(true);
    expect((await visit(strict.port, nowhere)).letIn).toBe(false);
    expect((await visit(strict.port, await authority.issue("unnamed"))).letIn).toBe(true);
    expect(strict.rejected).toEqual([
      "x509: certificate is not valid for the client's address 127.0.0.1",
      'tls: "127.0.0.1" does not match any of DNSNames ["nowhere.invalid"]',
    ]);
    const lax = await entrance(optionsOf("peer", ...peerAuth(), "--peer-skip-client-san-verification"));
    expect((await visit(lax.port, elsewhere)).letIn).toBe(true);
    // Clients may connect from any address.
    const clients = await entrance(optionsOf("client", ...auth()));
    expect((await visit(clients.port, elsewhere)).letIn).toBe(true);
  });

  const noOpenssl = spawnSync("openssl", ["version"]).error !== undefined;
  test(`none with a revoked certificate${noOpenssl ? ": skipped without openssl, which creates the list" : ""}`, {
    skip: noOpenssl,
  }, async () => {
    const good = await authority.issue("good", { commonName: "good" });
    const revoked = await authority.issue("revoked", { commonName: "revoked" });
    const crl = revocationList(revoked);
    const pem = await entrance(optionsOf("client", ...auth(), `--client-crl-file=${crl.pem}`));
    expect((await visit(pem.port, good)).letIn).toBe(true);
    expect((await visit(pem.port, revoked)).letIn).toBe(false);
    expect(pem.rejected).toEqual([
      'tls: failed to verify certificate of "O=Test, CN=revoked": certificate was revoked',
    ]);
    const der = await entrance(optionsOf("client", ...auth(), `--client-crl-file=${crl.der}`));
    expect((await visit(der.port, revoked)).letIn).toBe(false);
    expect((await visit(der.port, good)).letIn).toBe(true);
  });

  test(`all others if the revocation list has expired, with a warning${noOpenssl ? ": skipped without openssl" : ""}`, {
    skip: noOpenssl,
  }, async () => {
    const good = await authority.issue("still-good", { commonName: "good" });
    const revoked = await authority.issue("still-revoked", { commonName: "revoked" });
    const lapsed = ["-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", "20200201000000Z"];
    const crl = revocationList(revoked, lapsed);
    const { port, rejected, warnings } = await entrance(optionsOf("client", ...auth(), `--client-crl-file=${crl.pem}`));
    expect((await visit(port, good)).letIn).toBe(true);
    expect((await visit(port, revoked)).letIn).toBe(false);
    expect(rejected.at(-1)).toContain("certificate was revoked");
    expect(warnings.filter((text) => text.includes("revocation list has expired"))).toHaveLength(1);
  });

  test(`those of an intermediate authority that has no revocation list${noOpenssl ? ": skipped without openssl" : ""}`, {
    skip: noOpenssl,
  }, async () => {
    const crl = revocationList(await authority.issue("other-revoked"));
    const { port, rejected } = await entrance(optionsOf("client", ...auth(), `--client-crl-file=${crl.der}`));
    expect((await visit(port, intermediateLeaf())).letIn).toBe(true);
    expect(rejected).toEqual([]);
  });

  const openssl = (...args: string[]): void => void execFileSync("openssl", args, { stdio: "pipe" });

  /** Issues a certificate through an intermediate authority. Its file contains the chain. */
  function intermediateLeaf(): Pair {
    const at = (name: string): string => join(directory, name);
    writeFileSync(at("middle.ext"), "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign\n");
    writeFileSync(at("leaf.ext"), "basicConstraints=CA:FALSE\nextendedKeyUsage=clientAuth\n");
    const issue = (name: string, caFile: string, caKeyFile: string): void => {
      const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
      openssl("req", ...key, "-subj", `/CN=${name}`, "-keyout", at(`${name}.key`), "-out", at(`${name}.csr`));
      const ca = ["-CA", caFile, "-CAkey", caKeyFile, "-CAcreateserial", "-days", "30"];
      openssl(
        "x509",
        "-req",
        "-in",
        at(`${name}.csr`),
        ...ca,
        "-extfile",
        at(`${name}.ext`),
        "-out",
        at(`${name}.crt`),
      );
    };
    issue("middle", authority.caFile, authority.caKeyFile);
    issue("leaf", at("middle.crt"), at("middle.key"));
    writeFileSync(at("chain.crt"), readFileSync(at("leaf.crt"), "utf8") + readFileSync(at("middle.crt"), "utf8"));
    return { certFile: at("chain.crt"), keyFile: at("leaf.key") };
  }

  /** Returns the output of `openssl ca` in both formats. */
  function revocationList({ certFile }: Pair, validity: readonly string[] = []): { pem: string; der: string } {
    const config = join(directory, "ca.cnf");
    const index = join(directory, "index.txt");
    writeFileSync(index, "");
    writeFileSync(
      config,
      `[ca]\ndefault_ca=c\n[c]\ndatabase=${index}\ndefault_md=sha256\ndefault_crl_days=30\ncertificate=${authority.caFile}\nprivate_key=${authority.caKeyFile}\n`,
    );
    const [pem, der] = [join(directory, "crl.pem"), join(directory, "crl.der")];
    openssl("ca", "-config", config, "-revoke", certFile);
    openssl("ca", "-config", config, "-gencrl", ...validity, "-out", pem);
    openssl("crl", "-in", pem, "-outform", "DER", "-out", der);
    return { pem, der };
  }
});

test("connections are accepted with the previous certificate while the files cannot be read", async () => {
  const pair = await authority.issue("unreadable", { hosts: ["127.0.0.1"] });
  const options = optionsOf("client", `--cert-file=${pair.certFile}`, `--key-file=${pair.keyFile}`);
  expect(options.certFile).toBe(pair.certFile);
  const { port, rejected } = await entrance(options);
  rmSync(pair.certFile);
  // The system refuses to follow it, even for root.
  symlinkSync(pair.certFile, pair.certFile);
  expect((await visit(port, undefined)).letIn).toBe(true);
  rmSync(pair.certFile);
  expect((await visit(port, undefined)).letIn).toBe(true);
  expect(rejected).toEqual([]);
});

describe("protocols", () => {
  test("versions from the smallest to the largest that is allowed", async () => {
    const usual = await entrance(optionsOf("client"));
    expect((await visit(usual.port, undefined)).protocol).toBe("TLSv1.3");
    expect((await visit(usual.port, undefined, { maxVersion: "TLSv1.2" })).protocol).toBe("TLSv1.2");
    expect((await visit(usual.port, undefined, { minVersion: "TLSv1.1", maxVersion: "TLSv1.1" })).letIn).toBe(false);
    const old = await entrance(optionsOf("client", "--tls-max-version=TLS1.2"));
    expect((await visit(old.port, undefined)).protocol).toBe("TLSv1.2");
    const fresh = await entrance(optionsOf("client", "--tls-min-version=TLS1.3"));
    expect((await visit(fresh.port, undefined, { maxVersion: "TLSv1.2" })).letIn).toBe(false);
    expect((await visit(fresh.port, undefined)).letIn).toBe(true);
  });

  test("of TLS 1.2 the suites that were named, of 1.3 all", async () => {
    const { port } = await entrance(optionsOf("client", "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"));
    const { cipher } = await visit(port, undefined, { maxVersion: "TLSv1.2" });
    expect(cipher).toBe("ECDHE-ECDSA-AES256-GCM-SHA384");
    const other = { maxVersion: "TLSv1.2", ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" } as const;
    expect((await visit(port, undefined, other)).letIn).toBe(false);
    expect((await visit(port, undefined)).protocol).toBe("TLSv1.3");
  });

  test("HTTP/2 for clients that offer it, also beside HTTP/1.1", async () => {
    const { port } = await entrance(optionsOf("client"), [{ preface: http2Preface, accept() {} }]);
    const chosen = (offered: string[]): Promise<string | false | null> =>
      new Promise((resolve, reject) => {
        const options = { host: "127.0.0.1", port, ca: readFileSync(authority.caFile), ALPNProtocols: offered };
        const socket = connect(options, () => {
          resolve(socket.alpnProtocol);
          socket.destroy();
        });
        socket.once("error", reject);
      });
    expect(await chosen(["http/1.1", "h2"])).toBe("h2");
    expect(await chosen(["h2"])).toBe("h2");
    expect(await chosen(["http/1.1"])).toBe("http/1.1");
  });

  test("http and https on one address, selected by the first byte", async () => {
    const { port } = await entrance(optionsOf("client"));
    const address = { host: "127.0.0.1", port };
    const ask = (): Promise<Response> => fetch(`http://127.0.0.1:${port}`);
    await expect(ask()).rejects.toThrow("fetch failed");
    expect(await ports[0]?.listen({ ...address, url: `http://127.0.0.1:${port}`, secure: false })).toBe(port);
    expect((await ask()).status).toBe(200);
    expect((await visit(port, undefined)).letIn).toBe(true);
    expect((await visit(port, undefined, { maxVersion: "TLSv1.2" })).letIn).toBe(true);
  });
});

describe("errors have the messages of Go's library", () => {
  test("for a failed handshake", async () => {
    const { port, rejected } = await entrance(optionsOf("client"));
    for (const text of ["GET / HTTP/1.1\r\nhost: a\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]) {
      const socket = connectPlain({ host: "127.0.0.1", port }, () => socket.write(text));
      socket.on("error", () => {});
      await once(socket.resume(), "close");
    }
    await visit(port, undefined, { minVersion: "TLSv1", maxVersion: "TLSv1.1", ciphers: "ALL:@SECLEVEL=0" });
    expect(rejected).toEqual([
      "tls: first record does not look like a TLS handshake",
      "tls: first record does not look like a TLS handshake",
      "tls: client offered only unsupported versions",
    ]);
  });

  test("for an alert", () => {
    const alert = (code: string, reason: string) =>
      tlsErrorText(
        Object.assign(new Error(`802C8598FC7E0000:error:0A000412:SSL routines::${reason}:a.c:1:\n`), { code, reason }),
      );
    expect(alert("ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE", "sslv3 alert bad certificate")).toBe(
      "remote error: tls: bad certificate",
    );
    expect(alert("ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", "tlsv1 alert unknown ca")).toBe(
      "remote error: tls: unknown certificate authority",
    );
    expect(tlsErrorText(Object.assign(new Error("connect"), { code: "ECONNREFUSED" }))).toBeUndefined();
  });

  test("for a peer without TLS", async () => {
    const plain = createServer();
    plain.listen(0, "127.0.0.1");
    await once(plain, "listening");
    const address = plain.address();
    const url = `https://127.0.0.1:${typeof address === "object" ? address?.port : 0}`;
    const tls = optionsOf("peer");
    const shown = { certFile: "", keyFile: "", caFile: "", crlFile: "" };
    const dialler = new PeerDialler({
      redirects: new Map(),
      material: new TlsMaterial(shown, tls, silentLog),
      trustAny: true,
      names: tls,
      trusted: "",
    });
    const { socket, explain } = dialler.connect(url);
    const [error] = await once(socket, "error").catch((thrown) => [thrown]);
    plain.close();
    expect(explain(error)).toBe(`${url}: tls: first record does not look like a TLS handshake`);
  });
});

describe("outgoing connections", () => {
  async function ask(tls: TlsOptions, more: { trustAny?: boolean; names?: TlsOptions } = {}): Promise<string> {
    const { port } = await entrance(optionsOf("peer"));
    const shown = { certFile: "", keyFile: "", caFile: tls.trustedCaFile, crlFile: "" };
    const dialler = new PeerDialler({
      redirects: new Map([["https://127.0.0.1:1", `127.0.0.1:${port}`]]),
      material: new TlsMaterial(shown, tls, silentLog),
      trustAny: more.trustAny ?? false,
      names: more.names ?? tls,
      trusted: tls.trustedCaFile,
    });
    return (await dialler.get("https://127.0.0.1:1", "/", waitMsMax))?.text ?? "nothing";
  }

  test("accept a certificate of the trusted authority for the host of the URL", async () => {
    expect(await ask(optionsOf("peer", `--peer-trusted-ca-file=${authority.caFile}`))).toBe("in");
  });

  test("refuse another authority unless all are trusted", async () => {
    const foreign = await Authority.create(join(directory, "foreign"), "Foreign Authority");
    const tls = optionsOf("peer", `--peer-trusted-ca-file=${foreign.caFile}`);
    expect(await ask(tls)).toBe("nothing");
    expect(await ask(tls, { trustAny: true })).toBe("in");
  });

  test("refuse a common name that is not allowed", async () => {
    const trusted = `--peer-trusted-ca-file=${authority.caFile}`;
    expect(await ask(optionsOf("peer", trusted, "--peer-cert-allowed-cn=member"))).toBe("in");
    expect(await ask(optionsOf("peer", trusted, "--peer-cert-allowed-cn=other"))).toBe("nothing");
  });
});

test("rules without an effect cause warnings", () => {
  const result = readFlags(
    ["--client-crl-file=f", "--peer-cert-allowed-cn=a", "--client-cert-file=c", "--client-key-file=k"],
    {},
    [],
  );
  expect(result.kind === "start" && result.warnings).toEqual([
    "--peer-cert-allowed-cn has no effect: without --peer-client-cert-auth no certificate is requested",
    "--client-crl-file has no effect: without --client-cert-auth no certificate is requested",
    "--client-cert-file and --client-key-file are not used: this member makes no calls to itself",
  ]);
});
