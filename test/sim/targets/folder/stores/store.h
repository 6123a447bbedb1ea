/*
 * A driver and a check for a key-value store. Each commit stores a value of 0.1 to 9 KB and its own number.
 * The file that includes this one has the functions of the store. They exit after an error.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { value_max = 9000, last_key = 0, first_filler = 1000000 };

static void open_store(void);
static void begin(void);
static void put(int key, const void *value, size_t size);
static void commit(void);
/* Returns the size, or 0 if the key is missing. */
static size_t get(int key, void *value);
static void close_store(void);

static void fail(const char *message) {
  fprintf(stderr, "%s\n", message);
  exit(1);
}

static size_t copy(void *to, const void *value, size_t size) {
  if (size > value_max) fail("a value is too long");
  memcpy(to, value, size);
  return size;
}

static int setting(const char *name, int usual) { return getenv(name) ? atoi(getenv(name)) : usual; }

static size_t value_of(int key, char *value) {
  size_t size = 100 + key * 3571u % (value_max - 100);
  unsigned state = key;
  for (size_t at = 0; at < size; at++) value[at] = (state = state * 1103515245 + 12345) >> 16;
  return size;
}

int main(int count, char **words) {
  static char value[value_max], stored[value_max];
  if (count != 1) fail("the name of the program says what it does, and it takes no argument");
  int notes = open("/notes/commits", O_WRONLY | O_CREAT | O_APPEND, 0644), last = 0;
  open_store();
  if (strstr(words[0], "/first_create")) {
    begin();
    for (long key = first_filler, left = setting("FILL_MB", 0) * 1000000L; left > 0; key++) {
      size_t size = value_of(key, value);
      put(key, value, size);
      left -= size;
    }
    put(last_key, &last, sizeof last);
    commit();
  } else if (strstr(words[0], "/singleton_driver_commit")) {
    while (last++ < setting("COMMITS", 5)) {
      begin();
      put(last, value, value_of(last, value));
      put(last_key, &last, sizeof last);
      commit();
      if (write(notes, "+", 1) != 1) fail("the note is not written");
    }
  } else {
    if (get(last_key, stored) != sizeof last) fail("the number of the last commit is lost");
    memcpy(&last, stored, sizeof last);
    if (last < lseek(notes, 0, SEEK_END)) fail("a confirmed commit is lost");
    for (int key = 1; key <= last; key++) {
      size_t size = value_of(key, value);
      if (get(key, stored) != size || memcmp(value, stored, size) != 0) fail("a value is lost or wrong");
    }
    if (get(last + 1, stored) != 0) fail("a part of a commit is visible");
  }
  close_store();
}
