/*
 * Holds the log and the table in memory. An image has the table, and then the entries that are not applied to it.
 */
#include "node.h"

typedef struct Row {
  char *key, *value;
  struct Row *next;
} Row;

static Row *table;

static char *copy(const char *text) {
  char *result = strdup(text);
  must(result, "allocate a text");
  return result;
}

/* Returns the pointer to the key's row, or the null pointer at the end of the rows. */
static Row **find(Row **rows, const char *key) {
  while (*rows && strcmp((*rows)->key, key) != 0) rows = &(*rows)->next;
  return rows;
}

static void remove_row(Row **place) {
  Row *row = *place;
  *place = row->next;
  free(row->key);
  free(row->value);
  free(row);
}

static void set(const char *key, const char *value) {
  Row **place = find(&table, key);
  if (*place) remove_row(place);
  if (strcmp(value, MISSING) == 0) return;
  Row *row = malloc(sizeof *row);
  must(row, "allocate a row");
  *row = (Row){copy(key), copy(value), table};
  table = row;
}

const char *value_of(const char *key) {
  Row *row = *find(&table, key);
  return row ? row->value : MISSING;
}

bool is_before(Position a, Position b) { return a.epoch != b.epoch ? a.epoch < b.epoch : a.number < b.number; }
bool is_same(Position a, Position b) { return a.epoch == b.epoch && a.number == b.number; }

Entry *entry_at(int64_t number) { return &node.entries[number - node.base.number - 1]; }
Position position_at(int64_t number) { return number == node.base.number ? node.base : entry_at(number)->position; }

/* Copies the texts of the entry. */
void add_entry(Entry entry) {
  if (entry.position.number != node.last.number + 1) die("the entries of the log are not consecutive");
  node.last = entry.position;
  node.entries = reallocarray(node.entries, node.last.number - node.base.number, sizeof entry);
  must(node.entries, "allocate an entry");
  *entry_at(node.last.number) = (Entry){entry.position, copy(entry.key), copy(entry.value), copy(entry.expected)};
}

void drop_entries_through(int64_t number) {
  if (number <= node.base.number) return;
  Position base = position_at(number);
  for (Entry *entry = node.entries; entry <= entry_at(number); entry++) {
    free(entry->key);
    free(entry->value);
    free(entry->expected);
  }
  memmove(node.entries, entry_at(number + 1), (node.last.number - number) * sizeof(Entry));
  node.base = base;
}

void apply_through(int64_t number) {
  if (number <= node.applied) return;
  while (node.applied < number) {
    Entry *entry = entry_at(++node.applied);
    bool matches = !*entry->expected || strcmp(entry->expected, value_of(entry->key)) == 0;
    if (*entry->key && matches) set(entry->key, entry->value);
    for (Waiter *waiter = node.waiters; waiter; waiter = waiter->next) {
      if (is_same(waiter->position, entry->position)) waiter->outcome = matches ? DONE : MISMATCH;
    }
  }
  pthread_cond_broadcast(&node.has_progress);
  if (node.applied >= node.compact_at) pthread_cond_signal(&node.must_compact);
}

void put_table(Buffer *image) {
  Position position = position_at(node.applied);
  put(image, &position, sizeof position);
  for (Row *row = table; row; row = row->next) {
    put_text(image, row->key);
    put_text(image, row->value);
  }
  put_text(image, "");
}

void put_entries(Buffer *buffer, int64_t after, int64_t through) {
  for (int64_t number = after + 1; number <= through; number++) put_entry(buffer, entry_at(number));
}

void put_image(Buffer *image) {
  put_table(image);
  put_entries(image, node.applied, node.last.number);
}

/* Replaces the table and the log. The table can become older, so a read must check `applied` under the same lock. */
void take_image(Buffer *image) {
  int64_t applied_before = node.applied;
  drop_entries_through(node.last.number);
  take(image, &node.base, sizeof node.base);
  node.last = node.base;
  node.applied = node.base.number;
  Row *old = table;
  table = NULL;
  for (char *key; *(key = take_text(image));) {
    char *value = take_text(image);
    /* Bug: the length of a value passes through 16 bits. */
    if (bug("image-cuts-large-value", strlen(value) > UINT16_MAX)) value[(uint16_t)strlen(value)] = '\0';
    set(key, value);
  }
  for (; old; remove_row(&old)) {
    /* Bug: the node merges the image into its table, so a key survives a delete that the node has missed. */
    bool is_deleted = node.applied > applied_before && !*find(&table, old->key);
    if (bug("image-keeps-deleted-key", is_deleted)) set(old->key, old->value);
  }
  while (remaining(image)) add_entry(take_entry(image));
}
