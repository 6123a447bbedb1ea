/*
 * Asks sockets rare questions. Each topic prints the same on Linux and as a guest, and uses only the loopback device.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/sem.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static void show(const char *what, long result) {
  if (result < 0) printf("%s: %s\n", what, strerrorname_np(errno));
  else printf("%s: %ld\n", what, result);
}
#define SHOW(call) show(#call, (long)(call))

static char bytes[1 << 20];
static struct sockaddr_in address;
#define ADDRESS (struct sockaddr *)&address, sizeof address

static int set(int fd, int level, int name, int value) { return setsockopt(fd, level, name, &value, sizeof value); }

static int get(int fd, int level, int name) {
  int value;
  return getsockopt(fd, level, name, &value, &(socklen_t){sizeof value}) ?: value;
}

static int events(int fd, short wanted, int ms) {
  struct pollfd asked = {fd, wanted};
  poll(&asked, 1, ms);
  return asked.revents;
}

/* Binds a free port, and leaves it in `address`. */
static int bound(int type, const char *ip, int reuses) {
  int fd = socket(AF_INET, type, 0);
  address = (struct sockaddr_in){AF_INET, 0, {inet_addr(ip)}};
  set(fd, SOL_SOCKET, SO_REUSEADDR, reuses);
  bind(fd, ADDRESS);
  getsockname(fd, (struct sockaddr *)&address, &(socklen_t){sizeof address});
  return fd;
}

static int dial(int flags) {
  int fd = socket(AF_INET, SOCK_STREAM | flags, 0);
  connect(fd, ADDRESS);
  return fd;
}

static int client, server;

static void connect_pair(int reuses) {
  int listener = bound(SOCK_STREAM, "127.0.0.1", reuses);
  listen(listener, 1);
  client = dial(0);
  server = accept(listener, 0, 0);
  close(listener);
}

static int bind_again(int reuses) {
  int fd = socket(AF_INET, SOCK_STREAM, 0);
  set(fd, SOL_SOCKET, SO_REUSEADDR, reuses);
  int result = bind(fd, ADDRESS);
  close(fd);
  return result;
}

static void ports(void) {
  for (int reuses = 0; reuses < 2; reuses++) {
    connect_pair(reuses);
    SHOW(bind_again(0));
    close(server);
    events(client, POLLIN, -1);
    close(client);
    SHOW(bind_again(0));
    SHOW(bind_again(1));
  }
  connect_pair(0);
  setsockopt(server, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
  close(server);
  SHOW(bind_again(0));
  bound(SOCK_STREAM, "127.0.0.1", 0);
  SHOW(bind_again(1));
}

static void backlogs(void) {
  int listener = bound(SOCK_STREAM, "127.0.0.1", 0);
  listen(listener, 0);
  dial(0);
  events(listener, POLLIN, -1);
  int waiting = dial(SOCK_NONBLOCK), impatient = socket(AF_INET, SOCK_STREAM, 0);
  set(impatient, SOL_TCP, TCP_USER_TIMEOUT, 100);
  SHOW(connect(impatient, ADDRESS));
  SHOW(events(waiting, POLLOUT, 0));
  accept(listener, 0, 0);
  SHOW(events(waiting, POLLOUT, -1));
  events(listener, POLLIN, -1);
  close(listener);
  events(waiting, POLLIN, -1);
  SHOW(read(waiting, bytes, 1));

  struct sockaddr_un name = {AF_UNIX};
  socklen_t size = sizeof name;
  listener = socket(AF_UNIX, SOCK_STREAM, 0);
  bind(listener, (struct sockaddr *)&name, 2);
  getsockname(listener, (struct sockaddr *)&name, &size);
  listen(listener, 1);
  for (int n = 0; n < 3; n++) SHOW(connect(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0), (void *)&name, size));
  if (fork() == 0) _exit(usleep(1000) || accept(listener, 0, 0) < 0);
  SHOW(connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, size));
}

static void send_through_small_buffer(int from, int to) {
  set(from, SOL_SOCKET, SO_SNDBUF, 1);
  SHOW(get(from, SOL_SOCKET, SO_SNDBUF));
  SHOW(send(from, bytes, sizeof bytes, MSG_DONTWAIT) < 150000);
  if (fork() == 0) _exit(write(from, bytes, 200000) < 0);
  SHOW(recv(to, bytes, 200000, MSG_WAITALL));
  close(from);
  while (read(to, bytes, sizeof bytes) > 0) {}
}

static void buffers(void) {
  int pair[2];
  connect_pair(0);
  send_through_small_buffer(client, server);
  socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
  send_through_small_buffer(pair[0], pair[1]);
}

static void options(void) {
  int tcp = socket(AF_INET, SOCK_STREAM, 0), udp = socket(AF_INET, SOCK_DGRAM, 0), local = socket(AF_UNIX, SOCK_STREAM, 0);
  SHOW(set(local, SOL_TCP, TCP_NODELAY, 1));
  SHOW(set(udp, SOL_TCP, TCP_NODELAY, 1));
  SHOW(get(udp, SOL_TCP, TCP_NODELAY));
  SHOW(set(tcp, SOL_IPV6, IPV6_V6ONLY, 1));
  SHOW(set(tcp, SOL_TCP, TCP_KEEPIDLE, 0));
  SHOW(set(tcp, SOL_TCP, TCP_KEEPCNT, 128));
  SHOW(set(tcp, SOL_TCP, TCP_USER_TIMEOUT, -1));
  SHOW(set(tcp, SOL_SOCKET, SO_TYPE, 1));
  SHOW(set(tcp, SOL_SOCKET, SO_MARK, 1));
  SHOW(set(tcp, SOL_SOCKET, SO_DEBUG, 1));
  SHOW(set(udp, SOL_SOCKET, SO_RCVBUFFORCE, 1));
  SHOW(get(udp, SOL_IP, IP_MULTICAST_LOOP));
  SHOW(send(udp, "a", 1, MSG_OOB));
}

/* Returns the type of the answer of netlink. */
static int ask(int type, int flags, int index) {
  int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
  struct {
    struct nlmsghdr header;
    struct ifinfomsg link;
  } request = {{sizeof request, type, NLM_F_REQUEST | flags}, {.ifi_index = index}};
  struct nlmsghdr *answer = (void *)bytes;
  send(fd, &request, sizeof request, 0);
  recv(fd, bytes, sizeof bytes, 0);
  errno = -*(int *)NLMSG_DATA(answer);
  return answer->nlmsg_type == NLMSG_ERROR ? -1 : answer->nlmsg_type;
}

/* The requests for a change name an interface that does not exist. */
static void requests(void) {
  int fd = socket(AF_INET, SOCK_DGRAM, 0), settings[64] = {1};
  struct ifreq lo = {"lo"}, none = {"none"};
  lo.ifr_data = none.ifr_data = (void *)settings;
  SHOW(ioctl(fd, SIOCETHTOOL, &lo));
  SHOW(ioctl(fd, SIOCETHTOOL, &none));
  SHOW(ioctl(fd, SIOCGIFMETRIC, &lo) ?: lo.ifr_metric);
  SHOW(ioctl(fd, SIOCGIFMAP, &lo));
  SHOW(ioctl(fd, SIOCSIFMTU, &none));
  SHOW(ioctl(fd, SIOCGSTAMP_OLD, bytes));
  SHOW(ioctl(fd, 0x89d0, &none));
  SHOW(ioctl(fd, FIOSETOWN, &(int){getpid()}) ?: ioctl(fd, SIOCGPGRP, settings) ?: settings[0] == getpid());
  SHOW(ask(RTM_GETLINK, 0, 1));
  SHOW(ask(RTM_GETLINK, 0, 1 << 30));
  SHOW(ask(RTM_SETLINK, 0, 1 << 30));
  SHOW(ask(RTM_GETNEIGH, NLM_F_DUMP, 0) > 0);
  SHOW(ask(1002, 0, 0));
}

static void urgent(void) {
  for (int is_inline = 0; is_inline < 2; is_inline++) {
    connect_pair(0);
    set(server, SOL_SOCKET, SO_OOBINLINE, is_inline);
    SHOW(recv(server, bytes, 1, MSG_OOB));
    SHOW(send(client, "abc", 3, MSG_OOB));
    write(client, "de", 2);
    shutdown(client, SHUT_WR);
    events(server, POLLRDHUP, -1);
    SHOW(events(server, POLLPRI, 0));
    SHOW(sockatmark(server));
    SHOW(read(server, bytes, 9));
    SHOW(sockatmark(server));
    SHOW(recv(server, bytes, 1, MSG_OOB) == 1 ? bytes[0] : -1);
    SHOW(events(server, POLLPRI, 0));
    SHOW(recv(server, bytes, 9, MSG_PEEK));
    SHOW(read(server, bytes, 9));
  }
}

static void show_controls(int fd, size_t room) {
  long control[32];
  struct msghdr message = {0, 0, &(struct iovec){bytes, 9}, 1, control, room};
  SHOW(recvmsg(fd, &message, 0));
  SHOW(message.msg_flags);
  for (struct cmsghdr *each = CMSG_FIRSTHDR(&message); each; each = CMSG_NXTHDR(&message, each)) {
    int *data = (int *)CMSG_DATA(each);
    printf("%d/%d of %zu bytes\n", each->cmsg_level, each->cmsg_type, each->cmsg_len);
    if (each->cmsg_type == IP_PKTINFO) printf("%d %x %x\n", data[0], data[1], data[2]);
    if (each->cmsg_level == SOL_SOCKET && each->cmsg_type == SCM_CREDENTIALS) SHOW(data[0] == getpid());
  }
}

static int send_credentials(int fd, int type, uid_t user) {
  long control[4];
  struct cmsghdr *header = (void *)control;
  *header = (struct cmsghdr){CMSG_LEN(sizeof(struct ucred)), SOL_SOCKET, type};
  *(struct ucred *)CMSG_DATA(header) = (struct ucred){getpid(), user, getgid()};
  return sendmsg(fd, &(struct msghdr){0, 0, &(struct iovec){"a", 1}, 1, control, sizeof control}, 0);
}

static void controls(void) {
  int pair[2], udp = bound(SOCK_DGRAM, "127.0.0.1", 0);
  socketpair(AF_UNIX, SOCK_STREAM, 0, pair);
  set(pair[1], SOL_SOCKET, SO_PASSCRED, 1);
  SHOW(send_credentials(pair[0], SCM_CREDENTIALS, getuid() + 1));
  SHOW(send_credentials(pair[0], 99, getuid()));
  SHOW(send_credentials(pair[0], SCM_CREDENTIALS, getuid()));
  show_controls(pair[1], 256);
  set(udp, SOL_IP, IP_PKTINFO, 1);
  set(udp, SOL_IP, IP_RECVTTL, 1);
  set(udp, SOL_IP, IP_RECVTOS, 1);
  set(udp, SOL_SOCKET, SO_TIMESTAMP, 1);
  for (int n = 0; n < 4; n++) sendto(udp, "ab", 2, 0, ADDRESS);
  show_controls(udp, 256);
  show_controls(udp, 20);
  struct mmsghdr several[3] = {};
  SHOW(recvmmsg(udp, several, 3, 0, &(struct timespec){}));

  int epoll = epoll_create1(0);
  struct epoll_event event = {EPOLLRDNORM};
  epoll_ctl(epoll, EPOLL_CTL_ADD, udp, &event);
  SHOW(epoll_wait(epoll, &event, 1, -1) * event.events);
}

static void multicast(void) {
  int first = bound(SOCK_DGRAM, "239.1.2.3", 1), second = socket(AF_INET, SOCK_DGRAM, 0);
  struct ip_mreq group = {address.sin_addr, {htonl(INADDR_LOOPBACK)}}, none = {group.imr_interface};
  set(second, SOL_SOCKET, SO_REUSEADDR, 1);
  SHOW(bind(second, ADDRESS));
  if (set(first, SOL_IP, IP_MULTICAST_IF, group.imr_interface.s_addr) < 0) exit(1);
  SHOW(setsockopt(first, SOL_IP, IP_ADD_MEMBERSHIP, &none, sizeof none));
  SHOW(setsockopt(first, SOL_IP, IP_ADD_MEMBERSHIP, &group, sizeof group));
  SHOW(sendto(first, "abc", 3, 0, ADDRESS));
  SHOW(read(first, bytes, 9));
  SHOW(read(second, bytes, 9));
}

static int wait_for_semaphore(void) {
  int id = semget(IPC_PRIVATE, 1, 0600), result = semop(id, &(struct sembuf){0, -1}, 1);
  semctl(id, 0, IPC_RMID);
  return result;
}

static int wait_in(int call) {
  sigset_t none = {};
  if (call == 0) return epoll_wait(epoll_create1(0), (void *)bytes, 1, -1);
  if (call == 1) return sigwaitinfo(&none, 0);
  if (call == 2) return poll(0, 0, 50);
  if (call == 3) return wait_for_semaphore();
  connect_pair(0);
  setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){1000}, sizeof(struct timeval));
  return read(client, bytes, 1);
}

/* Stops a child again and again, until its call has returned. */
static void stops(void) {
  for (int call = 0; call < 5; call++) {
    int child = fork(), status;
    if (child == 0) SHOW(wait_in(call)), _exit(0);
    do {
      kill(child, SIGCONT);
      usleep(5000);
      kill(child, SIGSTOP);
      waitpid(child, &status, WUNTRACED);
    } while (WIFSTOPPED(status));
  }
}

static void on_continue(int signal) { puts("continued"); }

/* Needs a pause from outside. */
static void paused(void) {
  SHOW(wait_in(0));
  usleep(1000);
  signal(SIGCONT, on_continue);
  pause();
}

static void aborts(void) {
  close(bound(SOCK_STREAM, "127.0.0.1", 1));
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  bind(listener, ADDRESS);
  listen(listener, 0);
  shutdown(listener, SHUT_RD);
  SHOW(listen(listener, 0));
  client = dial(0);
  SHOW(events(listener, POLLIN, 1000));
  int late = dial(SOCK_NONBLOCK);
  SHOW(shutdown(late, SHUT_RDWR));
  SHOW(events(late, POLLOUT, 0));
  SHOW(get(late, SOL_SOCKET, SO_ERROR));
  server = accept(listener, 0, 0);
  SHOW(connect(client, &(struct sockaddr){AF_UNSPEC}, sizeof address));
  SHOW(read(server, bytes, 1));
  SHOW(read(client, bytes, 1));
  SHOW(connect(client, ADDRESS));
}

static void whole_reads(void) {
  connect_pair(0);
  write(client, "ab", 2);
  if (fork() == 0) usleep(20000), write(client, "cd", 2), _exit(0);
  SHOW(recv(server, bytes, 4, MSG_PEEK | MSG_WAITALL));
  wait(0);
  setsockopt(client, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
  close(client);
  SHOW(recv(server, bytes, 8, MSG_PEEK | MSG_WAITALL));
  SHOW(recv(server, bytes, 8, MSG_WAITALL));
  SHOW(recv(server, bytes, 8, 0));
}

#define TOPIC(name) \
  if (strcmp(words[1], #name) == 0) return name(), 0

int main(int count, char **words) {
  setbuf(stdout, 0);
  /* A guest has no privileges. */
  if (getuid() == 0 && setuid(1000) < 0) return 1;
  TOPIC(ports);
  TOPIC(backlogs);
  TOPIC(buffers);
  TOPIC(options);
  TOPIC(requests);
  TOPIC(urgent);
  TOPIC(controls);
  TOPIC(multicast);
  TOPIC(stops);
  TOPIC(aborts);
  TOPIC(whole_reads);
  TOPIC(paused);
  return 2;
}
