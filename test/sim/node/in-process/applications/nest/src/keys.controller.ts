import { Body, Controller, Get, Param, Put } from "@nestjs/common";
import { KeysService } from "./keys.service.js";

@Controller("keys")
export class KeysController {
  // NestJS finds the service by the metadata of this parameter's type.
  constructor(private readonly keys: KeysService) {}

  @Get(":key")
  read(@Param("key") key: string) {
    return { value: this.keys.read(key) };
  }

  @Put(":key")
  write(@Param("key") key: string, @Body("value") value: string) {
    this.keys.write(key, value);
    return {};
  }
}
