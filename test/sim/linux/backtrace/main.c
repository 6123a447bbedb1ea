void crash(const char *wanted);

int main(int count, char **words) {
  crash(words[1]);
  return 0;
}
