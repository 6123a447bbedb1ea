/*
 * Asks a disk questions, in an empty working directory. The topics up to `aio` print the same on ext4 and as a guest.
 * The later ones need faults, for which they ask with a line that begins with "!".
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static void show(const char *what, long result) {
  if (result < 0) printf("%s: %s\n", what, strerrorname_np(errno));
  else printf("%s: %ld\n", what, result);
}
#define SHOW(call) show(#call, (long)(call))

enum { PAGE = 4096, KEEP = FALLOC_FL_KEEP_SIZE, PUNCH = FALLOC_FL_PUNCH_HOLE | KEEP };
static _Alignas(PAGE) char page[2 * PAGE];
static aio_context_t context;

static long put(int fd, int index, char letter, int flags) {
  return pwritev2(fd, &(struct iovec){memset(page, letter, PAGE), PAGE}, 1, index * PAGE, flags);
}

/* A synced file with a page for each letter, and a hole for each dot. */
static int file_of(const char *name, const char *letters) {
  int fd = open(name, O_RDWR | O_CREAT, 0600);
  ftruncate(fd, strlen(letters) * PAGE);
  for (int index = 0; letters[index]; index++)
    if (letters[index] != '.') put(fd, index, letters[index], 0);
  fsync(fd);
  return fd;
}

static void describe(const char *what, int fd) {
  struct stat status;
  fstat(fd, &status);
  printf("%s: ", what);
  for (off_t at = 0; pread(fd, page, PAGE, at) > 0; at += PAGE) putchar(page[0] ?: '.');
  printf(" in %ld blocks\n", status.st_blocks / 8);
}

static long submit(struct iocb request) {
  return syscall(SYS_io_submit, context, 1L, &(struct iocb *){&request});
}

static long await_result(void) {
  struct io_event event;
  syscall(SYS_io_getevents, context, 1L, 1L, &event, NULL);
  errno = -event.res;
  return event.res;
}

static long result_of(struct iocb request) { return submit(request) < 0 ? -1 : await_result(); }

static struct iocb transfer(int operation, int fd, long offset, int flags) {
  return (struct iocb){.aio_lio_opcode = operation, .aio_fildes = fd, .aio_buf = (long)page, .aio_nbytes = PAGE,
                       .aio_offset = offset, .aio_rw_flags = flags};
}

static void holes(void) {
  int fd = file_of("a", "ab..c.");
  for (int at = 1; at < 7 * PAGE; at += PAGE) SHOW(lseek(fd, at, SEEK_DATA)), SHOW(lseek(fd, at, SEEK_HOLE));
  char *mapped = mmap(0, 6 * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  mapped[5] = 'M';
  SHOW(fallocate(fd, PUNCH, 10, 2 * PAGE));
  SHOW(mapped[5]), SHOW(mapped[9]), SHOW(mapped[10]), SHOW(mapped[PAGE]);
  describe("punched", fd);
  SHOW(fallocate(fd, KEEP, 6 * PAGE, 2 * PAGE));
  describe("reserved", fd);
  SHOW(ftruncate(fd, 6 * PAGE));
  describe("truncated", fd);
  SHOW(fallocate(fd, FALLOC_FL_PUNCH_HOLE, 0, PAGE));
  SHOW(fallocate(fd, 0, 0, 0));
}

static void moves(void) {
  int fd = file_of("a", "abcd");
  char *mapped = mmap(0, 4 * PAGE, PROT_READ, MAP_SHARED, fd, 0);
  SHOW(fallocate(fd, FALLOC_FL_COLLAPSE_RANGE, 1, PAGE));
  SHOW(fallocate(fd, FALLOC_FL_COLLAPSE_RANGE, 3 * PAGE, PAGE));
  SHOW(fallocate(fd, FALLOC_FL_COLLAPSE_RANGE, 0, PAGE));
  SHOW(fallocate(fd, FALLOC_FL_INSERT_RANGE, PAGE, 2 * PAGE));
  describe("moved", fd);
  SHOW(mapped[0]), SHOW(mapped[PAGE]), SHOW(mapped[3 * PAGE]);
  SHOW(fallocate(fd, FALLOC_FL_ZERO_RANGE, 4 * PAGE, 2 * PAGE));
  describe("zeroed", fd);
}

static void flags(void) {
  int fd = file_of("a", "ab"), direct = open("a", O_RDWR | O_DIRECT);
  SHOW(put(fd, 0, 'c', RWF_APPEND | RWF_SYNC));
  SHOW(put(fd, 0, 'x', 1 << 20));
  SHOW(pwrite(direct, page, 3, 0)), SHOW(pwrite(direct, page, PAGE, 1)), SHOW(pwrite(direct, page + 1, PAGE, 0));
  SHOW(pread(direct, page, 3, 0)), SHOW(pread(direct, page, PAGE, 1)), SHOW(pread(direct, page, 3, 9 * PAGE));
  SHOW(put(direct, 3, 'x', RWF_NOWAIT));
  SHOW(fcntl(direct, F_SETFL, 0)), SHOW(pwrite(direct, "d", 1, 0));
  describe("written", fd);
  SHOW(sync_file_range(fd, 0, 0, 7)), SHOW(sync_file_range(fd, 0, 0, 8)), SHOW(sync_file_range(fd, -1, 0, 2));
  SHOW(posix_fadvise(fd, 0, 0, 9)), SHOW(readahead(open("a", O_WRONLY), 0, 1));
  SHOW(syncfs(99)), SHOW(fsync(open("a", O_PATH))), SHOW(memfd_create("a", 0x100));
}

static void copies(void) {
  int from = file_of("a", "abc"), to = file_of("b", ""), ends[2], pair[2];
  off_t offset = PAGE;
  pipe(ends), socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
  SHOW(copy_file_range(from, &offset, to, 0, 9 * PAGE, 0)), SHOW(offset);
  SHOW(copy_file_range(from, &offset, to, 0, PAGE, 0));
  SHOW(copy_file_range(from, 0, from, 0, PAGE, 0)), SHOW(copy_file_range(from, 0, ends[1], 0, PAGE, 0));
  SHOW(copy_file_range(from, 0, open("b", O_WRONLY | O_APPEND), 0, PAGE, 0));
  SHOW(sendfile(to, from, 0, PAGE));
  SHOW(splice(from, 0, to, 0, PAGE, 0)), SHOW(splice(ends[0], 0, to, 0, PAGE, SPLICE_F_NONBLOCK));
  SHOW(splice(from, 0, ends[1], 0, PAGE, 0)), SHOW(splice(ends[0], 0, pair[0], 0, 2 * PAGE, 0));
  SHOW(splice(pair[1], 0, ends[1], 0, PAGE, 0)), SHOW(splice(ends[0], &offset, to, 0, PAGE, 0));
  SHOW(splice(ends[0], 0, to, 0, PAGE, 0));
  describe("copied", to);
}

/* Each mapping outlives its file. */
static void removed(void) {
  char *mapped[3];
  for (int index = 0; index < 3; index++) {
    int fd = file_of("a", "abc" + index);
    mapped[index] = mmap(0, PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    unlink("a"), close(fd);
  }
  for (int index = 0; index < 3; index++) SHOW(msync(mapped[index], PAGE, MS_SYNC)), SHOW(*mapped[index]);
}

static void aio(void) {
  int fd = file_of("a", "ab"), direct = open("a", O_RDWR | O_DIRECT), counter = eventfd(0, 0);
  struct io_event event;
  eventfd_t count;
  SHOW(syscall(SYS_io_setup, 1, &context));
  SHOW(syscall(SYS_io_getevents, context, 1L, 1L, &event, &(struct timespec){0, 1000}));
  struct iocb noticed = transfer(IOCB_CMD_PWRITE, direct, 2 * PAGE, RWF_DSYNC), closed = {.aio_fildes = 99};
  noticed.aio_flags = IOCB_FLAG_RESFD, noticed.aio_resfd = counter, noticed.aio_data = 0x7123456789abcdef;
  SHOW(syscall(SYS_io_submit, context, 2L, (struct iocb *[]){&noticed, &closed}));
  eventfd_read(counter, &count), SHOW(count);
  SHOW(syscall(SYS_io_pgetevents, context, 1L, 1L, &event, NULL, NULL));
  SHOW(event.data), SHOW(event.obj == (long)&noticed), SHOW(event.res);
  SHOW(result_of(transfer(IOCB_CMD_PREAD, direct, 0, 0))), SHOW(result_of(transfer(IOCB_CMD_PWRITE, fd, PAGE, 0)));
  SHOW(submit(transfer(IOCB_CMD_PWRITE, direct, 1, 0))), SHOW(await_result());
  SHOW(submit(transfer(IOCB_CMD_PWRITE, direct, 9 * PAGE, RWF_NOWAIT))), SHOW(await_result());
  SHOW(submit(closed)), SHOW(submit(transfer(77, fd, 0, 0))), SHOW(submit(transfer(IOCB_CMD_PREAD, fd, -1, 0)));
  SHOW(result_of((struct iocb){.aio_lio_opcode = IOCB_CMD_FDSYNC, .aio_fildes = fd}));
  struct iocb polling = {.aio_lio_opcode = IOCB_CMD_POLL, .aio_fildes = counter, .aio_buf = POLLIN};
  SHOW(syscall(SYS_io_submit, context, 1L, &(struct iocb *){&polling}));
  SHOW(syscall(SYS_io_cancel, context, &polling, &event)), SHOW(await_result());
  SHOW(submit(polling)), eventfd_write(counter, 1), SHOW(await_result());
  SHOW(syscall(SYS_io_destroy, context)), SHOW(submit(polling));
  describe("written", fd);
}

static void ranges(void) {
  int fd = file_of("a", "abcdefg");
  char *mapped = mmap(0, 7 * PAGE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  put(fd, 0, 'A', 0), sync_file_range(fd, 0, 0, 7);
  mapped[PAGE] = 'B', mapped[2 * PAGE] = 'C', msync(mapped + 2 * PAGE, 1, MS_SYNC);
  put(open("a", O_RDWR | O_DSYNC), 3, 'D', 0), put(open("a", O_RDWR | O_SYNC), 4, 'E', 0), put(fd, 5, 'F', RWF_DSYNC);
  page[0] = 'G', result_of(transfer(IOCB_CMD_PWRITE, open("a", O_RDWR | O_DIRECT), 6 * PAGE, RWF_DSYNC));
}

static void failures(void) {
  int first = file_of("a", "a"), second = open("a", O_RDWR), third = open("a", O_RDWR);
  put(second, 0, 'X', 0), puts("!fail");
  SHOW(fsync(first)), SHOW(fsync(second)), SHOW(fsync(dup(second))), SHOW(sync_file_range(third, 0, 0, 7));
  SHOW(syncfs(first)), SHOW(syncfs(first));
  int direct = open("a", O_RDWR | O_DIRECT);
  describe("direct", direct), describe("cached", first);
  posix_fadvise(first, 0, 0, POSIX_FADV_DONTNEED), describe("evicted", first);
  puts("!fail"), show("aio", result_of(transfer(IOCB_CMD_PWRITE, direct, 0, RWF_DSYNC)));
}

static void full(void) {
  int fd = file_of("a", "."), held = file_of("b", "b");
  fallocate(fd, KEEP, PAGE, PAGE), puts("!fill");
  show("reserved", put(fd, 1, 'a', 0)), show("grow", ftruncate(fd, 9 * PAGE)), show("hole", put(fd, 0, 'a', 0));
  show("mkdir", mkdir("c", 0700)), show("reserve", fallocate(fd, 0, 0, PAGE));
  unlink("b"), show("removed", put(fd, 0, 'a', 0));
  close(held), show("closed", put(fd, 0, 'a', 0));
  fallocate(fd, PUNCH, 0, PAGE), show("punched", put(fd, 5, 'a', 0));
}

static void content(void) { describe("a", open("a", O_RDONLY)); }

#define TOPIC(name) if (!strcmp(words[1], #name)) return name(), 0

int main(int count, char **words) {
  setlinebuf(stdout);
  syscall(SYS_io_setup, 4, &context);
  TOPIC(holes); TOPIC(moves); TOPIC(flags); TOPIC(copies); TOPIC(removed); TOPIC(aio);
  TOPIC(ranges); TOPIC(failures); TOPIC(full); TOPIC(content);
  return 2;
}
