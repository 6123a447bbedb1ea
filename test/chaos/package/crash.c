// Needs the decoder of instructions for rdrand, and then crashes in a function that has a symbol of C++.
unsigned *nowhere;

void put(unsigned value) __asm__("_ZN5Store3putEj");
void put(unsigned value) { *nowhere = value; }

int main(void) {
  unsigned value = 0;
#ifdef __x86_64__
  __asm__ volatile("rdrand %0" : "=r"(value));
#endif
  put(value);
}
