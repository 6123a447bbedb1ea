/*
 * Encodes and decodes any message by its descriptor, for clients that use the whole API.
 */
export {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonValue,
  type Message,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
export { base64Encode } from "@bufbuild/protobuf/wire";
