import "reflect-metadata";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { KeysController } from "./keys.controller.js";
import { KeysService } from "./keys.service.js";

@Module({
  controllers: [KeysController],
  providers: [KeysService, { provide: "DIRECTORY", useValue: process.env.DIRECTORY }],
})
class AppModule {}

const app = await NestFactory.create(AppModule);
await app.enableShutdownHooks().listen(Number(process.env.PORT), String(process.env.HOST));
