// Ends with an uncaught exception: one of its own, one of the standard library, or one in a thread.
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

struct Store {
  std::vector<int> values;
  __attribute__((noipa)) void put(const std::string &key) { throw std::runtime_error(key); }
  __attribute__((noipa)) int get(int position) const { return values.at(position) + 1; }
};

int main(int, char **words) {
  Store store;
  std::string wanted = words[1];
  if (wanted == "throws") store.put("key");
  if (wanted == "in_thread") std::thread([&] { store.put("key"); }).join();
  return store.get(3);
}
