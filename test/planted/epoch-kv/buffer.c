/*
 * Encodes texts and entries for messages and files. Taken texts point into their buffer.
 */
#include "node.h"

/* Returns the end of the buffer, with room for that many bytes. */
char *reserve(Buffer *buffer, size_t size) {
  if (buffer->size + size >= buffer->capacity) {
    buffer->capacity = 2 * buffer->size + size + 128;
    buffer->bytes = realloc(buffer->bytes, buffer->capacity);
    must(buffer->bytes, "allocate a buffer");
  }
  return buffer->bytes + buffer->size;
}

void put(Buffer *buffer, const void *bytes, size_t size) {
  if (size > 0) memcpy(reserve(buffer, size), bytes, size);
  buffer->size += size;
}

void put_text(Buffer *buffer, const char *text) { put(buffer, text, strlen(text) + 1); }

void put_entry(Buffer *buffer, const Entry *entry) {
  put(buffer, &entry->position, sizeof entry->position);
  put_text(buffer, entry->key);
  put_text(buffer, entry->value);
  put_text(buffer, entry->expected);
}

size_t remaining(const Buffer *buffer) { return buffer->size - buffer->taken; }

void take(Buffer *buffer, void *bytes, size_t size) {
  memcpy(bytes, buffer->bytes + buffer->taken, size);
  buffer->taken += size;
}

char *take_text(Buffer *buffer) {
  char *text = buffer->bytes + buffer->taken;
  buffer->taken += strlen(text) + 1;
  return text;
}

Entry take_entry(Buffer *buffer) {
  Entry entry;
  take(buffer, &entry.position, sizeof entry.position);
  entry.key = take_text(buffer);
  entry.value = take_text(buffer);
  entry.expected = take_text(buffer);
  return entry;
}

void release(Buffer *buffer) {
  free(buffer->bytes);
  *buffer = (Buffer){0};
}
