// The conditions `cloud` and `busy` of tests/README.md, as a library for LD_PRELOAD. It reads
// CAIRN_CONDITIONS, so it works with nodes that a test in any language starts.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
  kSyncUs = 2000,    // a network volume
  kStoreUs = 30000,  // the first byte from a bucket in the same region
  // 10 us for the average unlock, which leaves a node enough throughput for the tests.
  kUnlocksPerPause = 100,
  kMaxPauseUs = 2000,
};

static bool cloud, busy;
static unsigned seed;
static long sync_us = kSyncUs;
static _Atomic unsigned threads;
static _Thread_local bool unlocked_since_file_call;

// Declares `next`, the definition that this library hides.
#define FIND_NEXT(name)                  \
  static __typeof__(name)* _Atomic next; \
  if (!next) next = dlsym(RTLD_NEXT, #name)

__attribute__((constructor)) static void Configure(int argc, char** argv) {
  const char* names = getenv("CAIRN_CONDITIONS");
  const char* number = getenv("CAIRN_CONDITIONS_SEED");
  // Every process gets the slow disk, so a comparison with another server stays fair.
  cloud = names && strstr(names, "cloud");
  busy = names && strstr(names, "busy") && argc > 1 && strcmp(argv[1], "server") == 0;
  seed = number ? strtoul(number, NULL, 10) : 1;
  const char* sync_ms = getenv("CAIRN_CONDITIONS_SYNC_MS");
  if (sync_ms) sync_us = strtol(sync_ms, NULL, 10) * 1000;
}

static void Pause(long microseconds) {
  const int error = errno;
  struct timespec left = {.tv_nsec = microseconds * 1000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  errno = error;
}

static bool ThreadNameStartsWith(const char* prefix) {
  char name[16] = "";
  prctl(PR_GET_NAME, name);
  return strncmp(name, prefix, strlen(prefix)) == 0;
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) {
  static _Thread_local unsigned state;
  FIND_NEXT(pthread_mutex_unlock);
  const int result = next(mutex);
  unlocked_since_file_call = true;
  if (busy) {
    if (state == 0) state = seed * 65537 + ++threads;
    if (rand_r(&state) % kUnlocksPerPause == 0) Pause(rand_r(&state) % kMaxPauseUs);
  }
  return result;
}

static void DelaySync(void) {
  if (cloud && !ThreadNameStartsWith("cairn-store")) Pause(sync_us);
}

int fsync(int descriptor) {
  FIND_NEXT(fsync);
  DelaySync();
  return next(descriptor);
}

int fdatasync(int descriptor) {
  FIND_NEXT(fdatasync);
  DelaySync();
  return next(descriptor);
}

// A worker of DirectoryStore unlocks its queue before each request, so this delays a request once.
static void DelayDirectoryStore(void) {
  if (cloud && unlocked_since_file_call && ThreadNameStartsWith("cairn-store")) Pause(kStoreUs);
  unlocked_since_file_call = false;
}

int open(const char* path, int flags, ...) {
  FIND_NEXT(open);
  va_list rest;
  va_start(rest, flags);
  const bool creates = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
  const mode_t mode = creates ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  DelayDirectoryStore();
  return next(path, flags, mode);
}

DIR* opendir(const char* path) {
  FIND_NEXT(opendir);
  DelayDirectoryStore();
  return next(path);
}

int unlink(const char* path) {
  FIND_NEXT(unlink);
  DelayDirectoryStore();
  return next(path);
}

int curl_easy_perform(void* handle) {
  FIND_NEXT(curl_easy_perform);
  if (!next) {
    // An extension module of an interpreter has its libcurl outside the global scope.
    Dl_info caller;
    dladdr(__builtin_return_address(0), &caller);
    next = dlsym(dlopen(caller.dli_fname, RTLD_LAZY | RTLD_NOLOAD), "curl_easy_perform");
  }
  if (cloud && ThreadNameStartsWith("cairn-s3-")) Pause(kStoreUs);
  return next(handle);
}
