/*
 * Fifty packages that servers of Node often depend on, each with a typical first use. README.md has the method. A use is
 * the body of an ES module, which also has `assert` and the helpers of `peers.mjs`.
 */

const withExpress = (name: string, route: string, request: string): string => `
  import express from "express"; import middleware from "${name}";
  const url = await serve(express()${route});
  ${request}`;
const answersOk = 'assert.equal(await (await fetch(url)).text(), "ok");';
const sendOk = '.get("/", (_, response) => response.send("ok"))';

/** By name and version. */
export const uses: Readonly<Record<string, string>> = {
  // Servers
  "express@5.3.0": `import express from "express"; const url = await serve(express()${sendOk}); ${answersOk}`,
  "fastify@5.12.8": `import Fastify from "fastify";
    const url = await Fastify({ logger: true }).get("/", async () => "ok").listen({ host, port: 0 }); ${answersOk}`,
  "koa@3.3.0": `import Koa from "koa";
    const url = await serve(new Koa().use((context) => { context.body = "ok"; }).callback()); ${answersOk}`,
  "hono@4.13.23": `import { Hono } from "hono"; import { getRequestListener } from "@hono/node-server";
    const url = await serve(getRequestListener(new Hono().get("/", (context) => context.text("ok")).fetch)); ${answersOk}`,
  "@nestjs/core@12.6.3": `import "reflect-metadata"; import { NestFactory } from "@nestjs/core";
    import { Controller, Get, Injectable, Module } from "@nestjs/common";
    @Injectable() class Answers { text = "ok"; }
    @Controller() class Root { constructor(private answers: Answers) {} @Get() get() { return this.answers.text; } }
    @Module({ controllers: [Root], providers: [Answers] }) class Main {}
    const app = await NestFactory.create(Main); await app.listen(0, host); const url = await app.getUrl(); ${answersOk}`,
  "ws@8.23.0": `import { WebSocket, WebSocketServer } from "ws";
    const server = new WebSocketServer({ host, port: 0 }).on("connection", (peer) => peer.send("ok"));
    await once(server, "listening");
    assert.equal(String(await once(new WebSocket("ws://" + host + ":" + server.address().port), "message")), "ok,false");`,
  "socket.io@4.8.4": `import { createServer } from "node:http"; import { Server } from "socket.io"; import { io } from "socket.io-client";
    const server = createServer(); new Server(server).on("connection", (peer) => peer.on("ask", (answer) => answer("ok")));
    assert.equal(await io("http://" + host + ":" + await listen(server)).emitWithAck("ask"), "ok");`,
  "@grpc/grpc-js@1.14.7": `import grpc from "@grpc/grpc-js";
    const get = { path: "/a/get", requestSerialize: Buffer.from, responseSerialize: Buffer.from, requestDeserialize: String, responseDeserialize: String };
    const server = new grpc.Server(); server.addService({ get }, { get: (call, done) => done(null, call.request) });
    const port = await promisify(server.bindAsync).call(server, host + ":0", grpc.ServerCredentials.createInsecure());
    const client = new (grpc.makeClientConstructor({ get }, "a"))(host + ":" + port, grpc.credentials.createInsecure());
    assert.equal(await promisify(client.get).call(client, "ok"), "ok");`,
  "graphql@17.1.0": `import { buildSchema, graphql } from "graphql";
    assert.equal((await graphql({ schema: buildSchema("type Query { a: String }"), source: "{ a }", rootValue: { a: "ok" } })).data.a, "ok");`,

  // Middleware
  "body-parser@2.4.0": withExpress(
    "body-parser",
    ".use(middleware.json(), (request, response) => response.send(request.body.a))",
    `assert.equal(await (await fetch(url, { method: "POST", headers: { "content-type": "application/json" }, body: '{"a":"ok"}' })).text(), "ok");`,
  ),
  "compression@1.8.2": withExpress("compression", `.use(middleware({ threshold: 0 }))${sendOk}`, answersOk),
  "cors@2.8.6": withExpress("cors", `.use(middleware())${sendOk}`, answersOk),
  "helmet@8.3.0": withExpress("helmet", `.use(middleware())${sendOk}`, answersOk),
  "morgan@1.12.1": withExpress("morgan", `.use(middleware("combined"))${sendOk}`, answersOk),
  "multer@2.5.0": withExpress(
    "multer",
    '.use(middleware({ dest: "uploads" }).single("a"), (request, response) => response.send(fs.readFileSync(request.file.path)))',
    `const body = new FormData(); body.set("a", new Blob(["ok"]), "a.txt");
    assert.equal(await (await fetch(url, { method: "POST", body })).text(), "ok");`,
  ),

  // Authentication
  "jsonwebtoken@9.0.3": `import jwt from "jsonwebtoken";
    assert.equal(jwt.verify(jwt.sign({ sub: "ok" }, "secret", { expiresIn: "1h" }), "secret").sub, "ok");`,
  "jose@6.2.19": `import { generateKeyPair, jwtVerify, SignJWT } from "jose"; const keys = await generateKeyPair("ES256");
    const token = await new SignJWT({ sub: "ok" }).setProtectedHeader({ alg: "ES256" }).sign(keys.privateKey);
    assert.equal((await jwtVerify(token, keys.publicKey)).payload.sub, "ok");`,
  "bcrypt@6.0.0": 'import bcrypt from "bcrypt"; assert(await bcrypt.compare("a", await bcrypt.hash("a", 4)));',
  "passport@0.7.0": withExpress(
    "passport",
    `.use(middleware.use("own", { authenticate() { this.success({ id: 1 }); } }).authenticate("own", { session: false }))${sendOk}`,
    answersOk,
  ),

  // Databases. A client sends its first message to a server that then closes the connection.
  "pg@8.23.1": `import pg from "pg"; await reachesServer((port) => new pg.Pool({ host, port, user: "a" }).query("select 1"));`,
  "mysql2@3.26.1": `import mysql from "mysql2/promise"; await reachesServer((port) => mysql.createPool({ host, port }).query("select 1"));`,
  "mongodb@7.8.0": `import { MongoClient } from "mongodb";
    await reachesServer((port) => new MongoClient("mongodb://" + host + ":" + port, { serverSelectionTimeoutMS: 500 }).connect());`,
  "mongoose@9.12.1": `import mongoose from "mongoose";
    await new (mongoose.model("User", new mongoose.Schema({ name: { type: String, required: true } })))({ name: "a" }).validate();
    await reachesServer((port) => mongoose.connect("mongodb://" + host + ":" + port, { serverSelectionTimeoutMS: 500 }));`,
  "ioredis@6.1.0": `import Redis from "ioredis";
    await reachesServer((port) => new Redis({ host, port, retryStrategy: null }).on("error", () => {}).get("a"));`,
  "redis@6.4.0": `import { createClient } from "redis";
    await reachesServer((port) => createClient({ socket: { host, port, reconnectStrategy: false } }).on("error", () => {}).connect());`,
  "better-sqlite3@13.2.0": `import Database from "better-sqlite3";
    assert.equal(new Database("a.db").exec("create table a (b); insert into a values ('ok')").prepare("select b from a").get().b, "ok");`,
  "@prisma/client@7.10.1": `import { PrismaPg } from "@prisma/adapter-pg"; import { PrismaClient } from "../generated/client.ts";
    await reachesServer((port) => new PrismaClient({ adapter: new PrismaPg({ host, port, user: "a" }) }).user.findMany());`,
  "typeorm@1.1.4": `import { DataSource, EntitySchema } from "typeorm";
    const entities = [new EntitySchema({ name: "User", columns: { id: { type: Number, primary: true } } })];
    await reachesServer((port) => new DataSource({ type: "postgres", host, port, username: "a", entities }).initialize());`,
  "knex@3.3.0": `import knex from "knex";
    await reachesServer((port) => knex({ client: "pg", connection: { host, port, user: "a" } })("users").select());`,

  // Logs and metrics
  "debug@4.4.3":
    'import debug from "debug"; debug.enable("a"); const log = debug("a"); log("%o", {}); assert(log.enabled);',
  "pino@10.4.0": `import pino from "pino"; const log = pino(); log.child({ a: 1 }).info("ok"); await promisify(log.flush).call(log);`,
  "winston@3.19.0": `import winston from "winston"; const file = new winston.transports.File({ filename: "a.log" });
    winston.createLogger({ transports: [new winston.transports.Console(), file] }).info("ok");
    await until(() => fs.existsSync("a.log") && fs.readFileSync("a.log", "utf8").includes("ok"));`,
  "@sentry/node@11.16.0": `import * as Sentry from "@sentry/node"; let events = 0;
    const url = await serve((request, response) => { events += 1; request.resume(); response.end(); });
    Sentry.init({ dsn: url.replace("//", "//key@") + "/1" }); Sentry.captureException(new Error("a"));
    await Sentry.flush(1000); assert(events > 0);`,
  "prom-client@15.1.3": `import client from "prom-client"; client.collectDefaultMetrics();
    new client.Counter({ name: "calls", help: "a" }).inc(); assert.match(await client.register.metrics(), /calls 1/);`,

  // Clients
  "axios@1.21.1": 'import axios from "axios"; assert.equal((await axios.get(await serveOk())).data, "ok");',
  "node-fetch@3.3.2": `import fetch from "node-fetch"; const url = await serveOk(); ${answersOk}`,
  "undici@8.12.4":
    'import { request } from "undici"; assert.equal(await (await request(await serveOk())).body.text(), "ok");',
  "@aws-sdk/client-s3@3.1178.0": `import { GetObjectCommand, S3Client } from "@aws-sdk/client-s3";
    const credentials = { accessKeyId: "a", secretAccessKey: "b" };
    const client = new S3Client({ endpoint: await serveOk(), region: "us-east-1", forcePathStyle: true, credentials });
    assert.equal(await (await client.send(new GetObjectCommand({ Bucket: "a", Key: "b" }))).Body.transformToString(), "ok");`,
  "nodemailer@10.6.1": `import nodemailer from "nodemailer";
    await reachesServer((port) => nodemailer.createTransport({ host, port }).sendMail({ from: "a@a.test", to: "b@b.test", text: "c" }));`,

  // Validation and settings
  "ajv@8.20.0": 'import Ajv from "ajv"; assert(!new Ajv().compile({ type: "object", required: ["a"] })({}));',
  "zod@4.6.7": 'import { z } from "zod"; assert.equal(z.object({ a: z.string() }).parse({ a: "ok" }).a, "ok");',
  "dotenv@18.0.10": `import dotenv from "dotenv"; fs.writeFileSync(".env", "A=ok"); dotenv.config(); assert.equal(process.env.A, "ok");`,
  "js-yaml@5.5.0": 'import { load } from "js-yaml"; assert.equal(load("a: ok").a, "ok");',

  // Utilities
  "lodash@4.18.1":
    'import _ from "lodash"; assert.equal(await new Promise((done) => _.debounce(done, 5)("ok")), "ok");',
  "uuid@14.0.3": 'import { v4, v7, validate } from "uuid"; assert(validate(v4()) && validate(v7()));',
  "date-fns@4.4.0": 'import { addDays, isFuture } from "date-fns"; assert(isFuture(addDays(new Date(), 1)));',
  "handlebars@4.7.10":
    'import Handlebars from "handlebars"; assert.equal(Handlebars.compile("{{a}}")({ a: "ok" }), "ok");',
  "fs-extra@11.4.1": `import extra from "fs-extra";
    await extra.outputJson("a/b.json", "ok"); await extra.copy("a", "c"); assert.equal(await extra.readJson("c/b.json"), "ok");`,
  "chokidar@6.0.0": `import { watch } from "chokidar"; fs.mkdirSync("a", { recursive: true });
    const watcher = watch("a", { ignoreInitial: true }); await once(watcher, "ready");
    fs.writeFileSync("a/" + Date.now(), ""); await once(watcher, "add");`,
  "sharp@0.35.6": `import sharp from "sharp"; const create = { width: 8, height: 8, channels: 3, background: "red" };
    assert.equal((await sharp(await sharp({ create }).resize(4).png().toBuffer()).metadata()).format, "png");`,
};

/** Packages that the uses also need. */
export const companions = [
  "@hono/node-server@2",
  "@nestjs/common@12.6.3",
  "@nestjs/platform-express@12.6.3",
  "@prisma/adapter-pg@7.10.1",
  "prisma@7.10.1",
  "reflect-metadata@0.2",
  "rxjs@7",
  "socket.io-client@4.8.4",
  "typescript@5",
];
